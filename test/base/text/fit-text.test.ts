import assert from "node:assert/strict";
import { test } from "node:test";
import { fitText, widthOf } from "../../../src/base/text/fit-text.ts";
import { printable } from "../../../src/base/text/printable.ts";
import { table } from "../../../src/cli/output/print.ts";

test("a text is cut between characters, and wide characters take two columns", () => {
  assert.equal(fitText("orders", 6), "orders");
  assert.equal(fitText("orders", 5), "orde…");
  assert.equal(fitText("订单处理", 8), "订单处理");
  assert.equal(fitText("订单处理", 6), "订单…");
  assert.equal(fitText("👩🏽‍🚀 in space", 4), "👩🏽‍🚀 …");
  assert.equal(fitText("orders", 0), "");
  assert.equal(widthOf("订单"), 4);
});

test("names and descriptions from users cannot control the terminal", () => {
  assert.equal(printable("a\u001b[2J\u0007\r\nb\u202ec\u2028"), "a�[2J���b�c�");
  assert.equal(table(["CLIENT"], [["one\ntwo\u001b]0;title\u0007"]]), "CLIENT\none�two�]0;title�");
});
