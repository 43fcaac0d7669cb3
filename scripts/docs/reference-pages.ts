/**
 * The generated pages of the manual. They get the protocols from the lists in src/installed, so a build without a
 * protocol omits its settings and metrics.
 */

import { clientOptionsPage } from "./client-options-page.ts";
import { commandsPage } from "./commands-page.ts";
import { differencesPage } from "./differences-page.ts";
import { errorsPage } from "./errors-page.ts";
import { kafkaRequestsPage } from "./kafka-requests-page.ts";
import { metricsPage } from "./metrics-page.ts";
import { mqttDropsPages } from "./mqtt-drops-page.ts";
import { openApiPage } from "./openapi-page.ts";
import type { Page } from "./page.ts";
import { rebuildObstaclesPage } from "./rebuild-obstacles-page.ts";
import { settingsPage } from "./settings-page.ts";
import { storedStatePage } from "./stored-state-page.ts";
import { trustPage } from "./trust-page.ts";

export const referencePages = (): Page[] => [
  trustPage(),
  settingsPage(),
  metricsPage(),
  errorsPage(),
  commandsPage(),
  clientOptionsPage(),
  differencesPage(),
  kafkaRequestsPage(),
  ...mqttDropsPages(),
  storedStatePage(),
  rebuildObstaclesPage(),
  openApiPage(),
];
