/** What the user has chosen in `quire top`, and how keys change it. */

export const VIEWS = ["topics", "groups", "brokers", "queues", "load"] as const;
export type ViewName = (typeof VIEWS)[number];

/** The orders of each view, with their descriptions. The first one is the default. */
export const ORDERS = {
  topics: { traffic: "busiest first", size: "largest first", health: "problems first", name: "by name" },
  groups: { lagTime: "longest behind first", lagRecords: "most records behind first", name: "by name" },
  brokers: { number: "by number", traffic: "busiest first", disk: "fullest disk first", delay: "slowest first" },
  queues: {
    oldestWaiting: "longest wait first",
    waiting: "most jobs first",
    dead: "most dead letters first",
    name: "by name",
  },
  load: { cost: "busiest first", operations: "most operations first", waiting: "longest waits first" },
} as const;

type Orders = typeof ORDERS;
export type OrderOf<Name extends ViewName> = keyof Orders[Name];
type ChosenOrders = { readonly [Name in ViewName]: OrderOf<Name> };

export interface TopState {
  readonly view: ViewName;
  readonly orders: ChosenOrders;
  /** Selects the rows whose names contain this text. */
  readonly filter: string;
  /** Whether keys change the filter. */
  readonly isTyping: boolean;
  readonly isPaused: boolean;
  /** Whether the meaning of the keys and columns is shown instead of the list. */
  readonly isHelp: boolean;
}

export const INITIAL_STATE: TopState = {
  view: "topics",
  orders: { topics: "traffic", groups: "lagTime", brokers: "number", queues: "oldestWaiting", load: "cost" },
  filter: "",
  isTyping: false,
  isPaused: false,
  isHelp: false,
};

const FILTER_LENGTH_MAX = 100;

/** Returns the state after a key was pressed, or `quit`. Returns the same object if the key has no meaning. */
export function pressed(state: TopState, key: string): TopState | "quit" {
  if (state.isTyping) return typed(state, key);
  if (state.isHelp) return key === "q" ? "quit" : { ...state, isHelp: false };
  const { view } = state;
  switch (key) {
    case "q":
      return "quit";
    case "t":
      return { ...state, view: "topics" };
    case "g":
      return { ...state, view: "groups" };
    case "b":
      return { ...state, view: "brokers" };
    case "w":
      return { ...state, view: "queues" };
    case "l":
      return { ...state, view: "load" };
    case "tab":
      return { ...state, view: after(VIEWS, view) };
    case "s":
      return { ...state, orders: { ...state.orders, [view]: after(Object.keys(ORDERS[view]), state.orders[view]) } };
    case "?":
    case "h":
      return { ...state, isHelp: true };
    case "/":
      return { ...state, isTyping: true };
    case "escape":
      return state.filter === "" ? state : { ...state, filter: "" };
    case "p":
    case " ":
      return { ...state, isPaused: !state.isPaused };
    default:
      return state;
  }
}

function typed(state: TopState, key: string): TopState {
  const { filter } = state;
  if (key === "return" || key === "enter") return { ...state, isTyping: false };
  if (key === "escape") return { ...state, filter: "", isTyping: false };
  if (key === "backspace") return { ...state, filter: [...filter].slice(0, -1).join("") };
  const isCharacter = [...key].length === 1 && filter.length < FILTER_LENGTH_MAX;
  return isCharacter ? { ...state, filter: filter + key } : state;
}

/** Returns the element after `element`, or the first one after the last. */
const after = <T extends string>(all: readonly T[], element: T): T =>
  all[(all.indexOf(element) + 1) % all.length] ?? element;
