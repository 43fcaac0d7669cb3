import { useSignal } from "@preact/signals";
import { formatCount, plural } from "../model/format.ts";
import type { JsonNode } from "../model/json-tree.ts";

/** Levels that are open at first. */
const OPEN_LEVELS = 2;
/** Members of an object or array that are shown at once. */
const PAGE = 100;
/** Characters of a text that are shown at first. */
const TEXT_LENGTH = 500;

type Member = readonly [name: string, value: JsonNode];

/** A JSON value as a tree that opens and closes. Numbers are shown as written. */
export const JsonView = ({ node }: { readonly node: JsonNode }) => (
  <div class="json mono">
    <Node node={node} level={0} />
  </div>
);

const Name = ({ name }: { readonly name: string | undefined }) =>
  name === undefined ? null : <span class="name">{name}: </span>;

function Node({ name, node, level }: { readonly name?: string; readonly node: JsonNode; readonly level: number }) {
  if (node.kind === "object" || node.kind === "array") {
    const members: readonly Member[] =
      node.kind === "object" ? node.entries : node.items.map((item, index) => [String(index), item]);
    return <Group name={name} members={members} isArray={node.kind === "array"} level={level} />;
  }
  return (
    <div class="leaf">
      <Name name={name} />
      {node.kind === "string" ? <Text text={node.text} /> : <span class={node.kind}>{node.text}</span>}
    </div>
  );
}

/** Long texts, such as an image in base64, are cut until a click. */
function Text({ text }: { readonly text: string }) {
  const isAll = useSignal(text.length <= TEXT_LENGTH);
  return (
    <>
      <span class="string">{JSON.stringify(isAll.value ? text : text.slice(0, TEXT_LENGTH))}</span>
      {!isAll.value && (
        <button
          type="button"
          class="link rest"
          onClick={() => {
            isAll.value = true;
          }}
        >
          Show all {formatCount(text.length)} characters
        </button>
      )}
    </>
  );
}

function Group({
  name,
  members,
  isArray,
  level,
}: {
  readonly name: string | undefined;
  readonly members: readonly Member[];
  readonly isArray: boolean;
  readonly level: number;
}) {
  // Closed parts have no elements, so that a large value opens quickly.
  const isOpen = useSignal(level < OPEN_LEVELS);
  const shown = useSignal(PAGE);
  const [left, right] = isArray ? ["[", "]"] : ["{", "}"];
  if (members.length === 0) {
    return (
      <div class="leaf">
        <Name name={name} />
        {left}
        {right}
      </div>
    );
  }
  return (
    <details
      open={isOpen.value}
      onToggle={({ currentTarget }) => {
        isOpen.value = currentTarget.open;
      }}
    >
      <summary>
        <Name name={name} />
        {left}
        {!isOpen.value && (
          <span class="name">
            {" "}
            {plural(members.length, isArray ? "item" : "field")} {right}
          </span>
        )}
      </summary>
      {isOpen.value &&
        members
          .slice(0, shown.value)
          .map(([key, value], index) => <Node key={`${index} ${key}`} name={key} node={value} level={level + 1} />)}
      {isOpen.value && members.length > shown.value && (
        <button
          type="button"
          class="more"
          onClick={() => {
            shown.value += PAGE;
          }}
        >
          Show more of {formatCount(members.length)}
        </button>
      )}
      {isOpen.value && <div>{right}</div>}
    </details>
  );
}
