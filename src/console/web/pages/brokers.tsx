import { signal, useSignal } from "@preact/signals";
import { byMachine, machineState } from "../../../base/cluster/by-machine.ts";
import type { BrokerStatistics } from "../../../client/index.ts";
import { diskUse, QUANTITIES, type Quantity } from "../model/broker-resources.ts";
import { standOuts } from "../model/comparison.ts";
import { formatByteRate, formatBytes, formatCount, formatDuration, formatShare, UNKNOWN } from "../model/format.ts";
import { HistoryChart, RangeChoice } from "../parts/history-chart.tsx";
import { Condition } from "../parts/mark.tsx";
import { Page } from "../parts/page.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { Loaded } from "../parts/state.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { cluster } from "../shell/cluster.ts";
import { ALTER_CLUSTER } from "../shell/rights.ts";
import { route } from "../shell/route.ts";
import { resumeBroker } from "./broker-changes.tsx";
import { Moves } from "./moves.tsx";
import { Problems } from "./problems.tsx";
import { Verification } from "./verification.tsx";

const FREE_DISK: Quantity = {
  title: "Free disk",
  series: "disk_free_bytes",
  least: Number.POSITIVE_INFINITY,
  read: ({ diskFreeBytes }) => diskFreeBytes,
  format: formatBytes,
};

const charted = signal("sync_ms");
/** More charts cannot be compared at a glance. */
const CHARTS_MAX = 12;

export const Brokers = () => (
  <Page title="Brokers">
    <Loaded polled={cluster.value}>
      {({ brokers, problems, movingPartitions, measuredMs }) => (
        <>
          <Problems problems={problems.filter(({ nodeId }) => nodeId !== undefined)} isLinked={false} />
          {brokers
            .filter(({ state }) => state === "drained" || state === "leaving")
            .map(({ nodeId, state }) => (
              <p key={nodeId} class="note">
                <span>
                  Broker {nodeId} is {state}.
                </span>
                <ActionButton needs={ALTER_CLUSTER} onClick={() => resumeBroker(nodeId)}>
                  Resume broker {nodeId}
                </ActionButton>
              </p>
            ))}
          <Machines brokers={brokers} />
          <BrokerTable brokers={byMachine(brokers).flatMap((machine) => machine.brokers)} />
          {movingPartitions > 0 && <Moves />}
          <Charts brokers={brokers} />
          <Verification brokers={brokers} measuredMs={measuredMs} />
        </>
      )}
    </Loaded>
  </Page>
);

/** Shows nothing while each machine has one broker. */
function Machines({ brokers }: { readonly brokers: readonly BrokerStatistics[] }) {
  const machines = byMachine(brokers);
  if (machines.length === brokers.length) return null;
  const sum = (own: readonly BrokerStatistics[], read: (broker: BrokerStatistics) => number | undefined) =>
    own.some((broker) => read(broker) !== undefined)
      ? own.reduce((total, broker) => total + (read(broker) ?? 0), 0)
      : undefined;
  const severityOf = (own: readonly BrokerStatistics[]) =>
    own.some(({ alive }) => !alive) ? "bad" : own.every(({ state }) => state === "active") ? "good" : "warning";
  return (
    <>
      <Table
        label="Machines"
        rows={machines}
        keyOf={({ name }) => name}
        columns={[
          {
            title: "Machine",
            cell: ({ name, brokers: own }) => (
              <span class="two-lines">
                {name}
                <small>{own.map(({ nodeId }) => nodeId).join(", ")}</small>
              </span>
            ),
          },
          {
            title: "State",
            main: true,
            cell: ({ brokers: own }) => <Condition severity={severityOf(own)}>{machineState(own)}</Condition>,
          },
          {
            title: "Leads",
            numeric: true,
            cell: ({ brokers: own }) => formatCount(sum(own, ({ leaders }) => leaders)),
          },
          {
            title: "Memory",
            numeric: true,
            cell: ({ brokers: own }) => formatBytes(sum(own, ({ memoryBytes }) => memoryBytes)),
          },
          {
            title: "In",
            numeric: true,
            cell: ({ brokers: own }) => formatByteRate(sum(own, ({ traffic }) => traffic?.bytesIn)),
          },
          {
            title: "Out",
            numeric: true,
            cell: ({ brokers: own }) => formatByteRate(sum(own, ({ traffic }) => traffic?.bytesOut)),
          },
        ]}
      />
      <header class="section-head">
        <h2>All brokers</h2>
      </header>
    </>
  );
}

function BrokerTable({ brokers }: { readonly brokers: readonly BrokerStatistics[] }) {
  const marked = Number(route.value.query.get("broker"));
  const compared = QUANTITIES.map((quantity): Column<BrokerStatistics> => {
    const found = standOuts(brokers.map(quantity.read), quantity.least);
    return {
      title: quantity.title,
      numeric: true,
      cell: (broker) => {
        const text = quantity.format(quantity.read(broker));
        const standOut = found[brokers.indexOf(broker)];
        if (standOut === undefined) return text;
        const other = `broker ${brokers[standOut.medianIndex]?.nodeId}`;
        const times = Number.isFinite(standOut.times) ? `${Math.round(standOut.times)} × ${other}` : `${other}: 0`;
        return (
          <span class="stands-out">
            <Condition severity="warning">{text}</Condition>
            <small>{times}</small>
          </span>
        );
      },
    };
  });
  return (
    <Table
      label="Brokers"
      rows={brokers}
      keyOf={({ nodeId }) => nodeId}
      isMarked={({ nodeId }) => nodeId === marked}
      columns={[
        { title: "Broker", cell: (broker) => <Name broker={broker} /> },
        { title: "State", main: true, cell: (broker) => <State broker={broker} /> },
        { title: "Disk", numeric: true, cell: (broker) => <DiskUse broker={broker} /> },
        ...compared,
        { title: "Traffic", numeric: true, cell: ({ traffic }) => <TrafficOf traffic={traffic} /> },
      ]}
    />
  );
}

const Name = ({ broker: { nodeId, address, listeners = {}, release } }: { readonly broker: BrokerStatistics }) => (
  <span class="two-lines">
    <span>
      Broker {nodeId} <small>{release}</small>
    </span>
    <small>{address}</small>
    {Object.entries(listeners).map(([protocol, at]) => (
      <small key={protocol}>
        {protocol} {at}
      </small>
    ))}
  </span>
);

function State({ broker }: { readonly broker: BrokerStatistics }) {
  const { alive, state, leaders, diskHealth = "healthy" } = broker;
  const isSick = diskHealth !== "healthy";
  return (
    <span class="two-lines">
      <Condition severity={!alive || isSick ? "bad" : state === "active" ? "good" : "warning"}>
        {alive ? "up" : "down"}
        {state !== "active" && `, ${state}`}
        {isSick && `, disk ${diskHealth}`}
      </Condition>
      {leaders !== undefined && <small>leads {formatCount(leaders)}</small>}
    </span>
  );
}

const TrafficOf = ({ traffic }: Pick<BrokerStatistics, "traffic">) =>
  traffic === undefined ? (
    UNKNOWN
  ) : (
    <span class="two-lines">
      {formatByteRate(traffic.bytesIn)} in
      <small>{formatByteRate(traffic.bytesOut)} out</small>
    </span>
  );

function DiskUse({ broker }: { readonly broker: BrokerStatistics }) {
  const use = diskUse(broker);
  if (use === undefined) return <>{UNKNOWN}</>;
  const { used, freeBytes, isUrgent } = use;
  const { diskFullInMs } = broker;
  return (
    <span class="two-lines">
      {isUrgent ? <Condition severity="warning">{formatShare(used)}</Condition> : formatShare(used)}
      <small>{!diskFullInMs ? `${formatBytes(freeBytes)} free` : `full in ${formatDuration(diskFullInMs)}`}</small>
    </span>
  );
}

/** The same quantity of every broker, one chart each, so that the one that differs is seen. */
function Charts({ brokers }: { readonly brokers: readonly BrokerStatistics[] }) {
  const all = [...QUANTITIES, FREE_DISK];
  const quantity = all.find(({ series }) => series === charted.value) ?? FREE_DISK;
  /** The highest value of each chart. All have the same axis, and can therefore be compared. */
  const highest = useSignal<ReadonlyMap<string, number>>(new Map());
  const shown = brokers.slice(0, CHARTS_MAX).map(({ nodeId }) => ({ nodeId, key: `${nodeId} ${quantity.series}` }));
  const least = Math.max(...shown.map(({ key }) => highest.value.get(key) ?? 0));
  const lines = LINES[quantity.series] ?? [];
  return (
    <>
      <header class="section-head">
        <h2>Compare</h2>
        <select
          aria-label="Quantity to compare"
          value={quantity.series}
          onChange={({ currentTarget }) => {
            charted.value = currentTarget.value;
          }}
        >
          {all.map(({ title, series }) => (
            <option key={series} value={series}>
              {title}
            </option>
          ))}
        </select>
        <RangeChoice />
      </header>
      <div class="multiples">
        {shown.map(({ nodeId, key }) => (
          <HistoryChart
            key={key}
            title={`Broker ${nodeId}`}
            subject={{ nodeId: String(nodeId) }}
            lines={lines}
            format={quantity.format}
            least={least}
            height={130}
            hasRange={false}
            onHighest={(value) => {
              if (highest.value.get(key) !== value) highest.value = new Map(highest.value).set(key, value);
            }}
          />
        ))}
      </div>
    </>
  );
}

const LINES: Readonly<Record<string, readonly { readonly name: string; readonly series: string }[]>> =
  Object.fromEntries([...QUANTITIES, FREE_DISK].map(({ title, series }) => [series, [{ name: title, series }]]));
