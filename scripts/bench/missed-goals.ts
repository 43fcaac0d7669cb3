/** Why a row does not reach its goal, by the name of the row. The page shows the text only while the goal is missed. */
export const missedGoals: Readonly<Record<string, string>> = {
  "end-to-end-100": `All five processes share two cores. The clients take nearly half of the time, with an object for each record, where the baseline only copies bytes. A broker pays for each batch as
well as for each byte: a message, three writes and a sync, each with a switch of threads. The window of \`sendAll\` keeps few batches in flight, so fewer of them share these steps than in the released version,
whose acknowledgements take 350 to 750 ms. Larger batches at full speed make up for a part of that. The profile of a broker is that of end-to-end-1k. Of the goals against Kafka, the baseline reaches only the one without fsync.`,
  "end-to-end-1k": `The baseline misses three of these goals too. It has no terms, offsets or reads from a log, and still takes more than half of the released version's processor time. It also stays below both goals
against Kafka, which without fsync leaves its writes in the page cache. On a fast machine (two cores of an AMD EPYC; medians of three runs), the brokers take 0.90, 0.82 and 0.76 of the released version's time at 100 B, 1 KiB and 16 KiB,
and Quire reaches 0.73 of the baseline at 100 B and just under 0.9 at the larger sizes.

The distance to the baseline is the brokers' own work, whose profile is flat (\`perf record\`, with batches of 256 KiB): JavaScript with V8's builtins 32 %, kernel 31 %, copies 10 %, other native code of Node and V8 22 %, V8's compiler and
garbage collection 5 %. On the Xeon, the compiler alone still takes an eighth after the warm-up of 15 s, and equal runs differ by a quarter. Receiving through Node's HTTP/2 and grpc-js takes 18 % and sending 12 %, most of
the latter in the kernel, so another implementation of HTTP/2 could save about 15 %. These changes brought nothing: large pages, garbage collection in one thread, other sizes of the space for new objects, and constants in place of
the variables that the bundler declares in the client.

These changes saved about 5 % each, too little for their price: a quarter of the checkpoints (longer restarts), synchronous writes of partial blocks (they can block the event loop), and passing HTTP/2's frames
of 16 KiB around Node's streams into a decoder of our own (it depends on when Node resumes reading). So did padding write groups to whole blocks, for one direct write instead of three
writes (it changes the format of segments, and Linux does not promise that a concurrent read leaves no stale page of the rewritten block).`,
  "end-to-end-16k": "Brokers do not look into batches, so the reasons are those of end-to-end-1k.",
  "many-producers": `Both cores are fully used. The baseline has the same 64 clients, with one connection and one message for each record, and three processes that only append, replicate, sync and acknowledge.
A record takes about 200 µs of processor time in each broker, and as much in the clients. A broker handles about 1,300 messages and 210 syncs a second. The work that the baseline does not have (terms, offsets,
sequences of producers, journal and segments, checks) is spread over many functions. Of all four processes' time (\`perf record\` on the EPYC), Quire's JavaScript takes 19 %, V8's builtins and runtime 24 %, the kernel 20 %,
and Node's and grpc-js's JavaScript with HTTP/2 15 %. No function of Quire has 1 %, and the goal needs a third less in all. Senders that share a client are much faster, because their records travel together (next row).

These changes made a difference of less than a tenth in pairs of runs: waiting 1 ms before a group of the journal, passing on all logs in one turn of
the event loop, 8 or 16 MiB for new objects, garbage collection in one thread, 2 or 4 threads for files, fewer objects in the client's send path, and replies to appends in the messages that carry entries.`,
  "half-rate": `Half of the peak takes 70 to 80 % of both cores, in five processes that wait for each other's turns. Equal runs had a p99 of 16 to 32 ms, because the machine needed 3.8 to 5.3 CPU seconds for a
gigabyte in a broker. The remaining late records come in bursts of 20 to 40 ms, when V8 collects a broker's whole heap, every 5 s in each broker. V8 did so 1.6 times per second, with a p99 of 32 to
84 ms, while recent batches became old objects of the heap (\`storage/cache/tail-cache.ts\`). The p99 was 78 ms before batches of fast producers waited until they were full.

Before that, a broker's time at 73,000 records/s was used as follows (\`perf record\`): 20 % receiving and what follows from it, 18 % other JavaScript and Node, 13 % garbage collection, 11 % thread
switches, 10 % fdatasync, 10 % compilation, 6 % writing, 5 % sending, 3 % checksums. These changes brought nothing: a lower priority for V8's threads, a cache of 3 MB, and a collection of new objects
for every 24 MB of buffers.`,
  "consume-cold": `Both cores are fully used, so reads take processor time from producers. Reads from disk slow down until batches are not late (\`broker/read-pace.ts\`). Without that limit they
reached 247 MB/s, and producers waited for seconds, 19 times as long as before.`,
  "failover-100": `The memory is that of the broker that was killed and catches up from two leaders at once. It was 312 to 369 MB while such a broker also read the bodies of all entries since
its last snapshots in order to apply them: 2 GB within three seconds.`,
  restart: `The time after SIGKILL was 1.96 to 5.45 s while the other brokers sent whole logs to a broker that had disappeared twice within seconds, and took two thirds of its
processor time.`,
  spread: `5,000 records/s on 1,000 partitions are 15,000 appends and 15,000 responses per second. Each is an entry of its own log; only the groups of the journal and the messages between brokers combine
them. Brokers need half of a core each, about 100 µs for an append, and the cores are fully used, so any additional work makes a queue. The p99 is 100 ms while V8 collects a broker's whole heap
(150 ms of processor time, every 15 s in each broker) or while many logs move from the journal to their segments at once, and 20 to 35 ms otherwise. It was 150 ms while the entries in flight of each
partition became old objects of the heap, and 680 ms when each log had its own syncs. These changes brought little: waiting 3 ms before a group of the journal begins, 2 to 4 ms between messages to
a peer, a quarter of the heartbeats, larger heaps.`,
  jobs: `Both cores are fully used: a job takes 3 to 6 µs in each broker, 3 to 5 in the worker, and 1 to 3 in the sender. No function stands out in a profile. The speed of this machine varies by a
factor of 2.5 within minutes: the three peaks that the row for half of the peak measured in the same way were 92,000, 155,000 and 211,000 jobs/s.`,
  "jobs-one-at-a-time": `A job needs a grant and a settlement in the log, which travel with a later batch, and two more messages than a record. Each p99 rests on fewer than a hundred samples.`,
  "jobs-half-rate": `At a fixed rate, batches and leases are small, and half of the peak takes 75 to 85 % of both cores. A job waits for the round of replication before its own, for its own, and for the
turns of its broker and its worker. The speed of the machine decides: at 110,000 jobs/s, the p50 of equal runs ranges from 8 to 19 ms. These changes brought a tenth or less: a sender that lingers,
a second batch in flight, more credit for the worker, fewer messages with credit, a third of the heartbeats, and sending the acknowledgement before the jobs.

A collection of a broker's whole heap, about once a minute, delays the jobs around it by 60 to 85 ms. Fewer background threads for V8, or a lower priority for them, showed no gain above the noise.`,
  "jobs-delayed-backlog": `With 20,000 jobs/s out of log order, brokers and worker leave little of both cores idle. Every replica applies each job on its own rather than in a run, and the leaders read and
decode each batch several times.`,
  "jobs-delayed": `Brokers, sender and worker share two cores, and a job that is due waits for the turns of its broker and its worker.`,
  "jobs-million": `The failover without jobs takes most of the limit on this machine. With running jobs, the new leaders also list a third of a million of them to their workers, in slices between other work.`,
  "transactions-transform": `Quire syncs every batch, and its three replicas share one disk, while Kafka without fsync leaves the 300 MB of a run in the page cache. The disk of the EPYC syncs
220 to 310 MB/s (\`dd oflag=direct,dsync\` with 1 to 4 MiB), which three replicas reach at 72,000 to 101,000 records/s. The baseline only moves and syncs the same bytes, without terms, offsets,
transactions or reads from a log, and even it is slower than Kafka without fsync. That goal is therefore out of reach on this machine. The warm-up matters: after 45 s in place of
120 s, Kafka reaches only four fifths of the baseline. Runs of 2.4 GB, in which Kafka must write to the disk too, gave 0.70 to 1.07 (four pairs, with that shorter warm-up).
These figures were measured with a heap of 1 GB for Kafka's client. The benchmark now gives it 3 GB, which can make Kafka faster.

Against Kafka with fsync, the result depends on the speed of the machine, and a repetition can differ by a quarter. The disk is busy for three fifths of a run, and the cores for four fifths. The brokers take two thirds of the processor time, with the flat profile of end-to-end-1k. These changes brought less than a tenth,
also together: more or larger concurrent commits, twice the memory for them, unpaced reads, more read-ahead, an eighth of the checkpoints, and passing the frames of HTTP/2 by Node's streams (4 % less processor time).
Other settings of malloc brought nothing. An unsafe client that neither copied received values nor kept staged ones was 1.15 to 1.2 times as fast. Sending records before their commit would at best
reach the rate of the loop without transactions.`,
  "transactions-held": `Readers wait for two rounds of replication and the delivery of the decision. Five processes share two cores, so the speed of the machine decides.`,
};
