import type { ChannelParts, ChannelPort } from "./channel-port.ts";
import { Consuming } from "./consuming.ts";
import { Declaring } from "./declaring.ts";
import { Publishing } from "./publishing.ts";

export const createParts = (port: ChannelPort): ChannelParts => ({
  declaring: new Declaring(port),
  consuming: new Consuming(port),
  publishing: new Publishing(port),
});
