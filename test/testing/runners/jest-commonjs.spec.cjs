const scenario = require("./scenario.cjs");

// The timers are fake before the package is loaded, as with `fakeTimers.enableGlobally`.
jest.useFakeTimers();
const { QuireError } = require("quiremq");
const { startTestCluster } = require("quiremq/testing");

test("with fake timers", () => scenario({ startTestCluster, QuireError }));

test("with real timers", () => {
  jest.useRealTimers();
  return scenario({ startTestCluster, QuireError });
});

test("with the errors of the client's package", () =>
  scenario({ startTestCluster, QuireError: require("quiremq-client").QuireError }));
