import type { ChannelParts, ChannelPort } from "./channel-port.js";
import { Consuming } from "./consuming.js";
import { Declaring } from "./declaring.js";
import { Publishing } from "./publishing.js";

export const createParts = (port: ChannelPort): ChannelParts => ({
  declaring: new Declaring(port),
  consuming: new Consuming(port),
  publishing: new Publishing(port),
});
