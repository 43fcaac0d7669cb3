---------------------------- MODULE Transactions ----------------------------
(***************************************************************************)
(* The commit protocol of transactions.  Each producer is an instance of a *)
(* consumer: a transaction processes one record of the source partition,   *)
(* writes batches to the outputs, and holds the group's offset.  The       *)
(* coordinator has no entry for the begin of a transaction.  Partitions    *)
(* open transactions by themselves and ask the coordinator for the end.    *)
(*                                                                         *)
(* A step is one committed entry of one replicated log, or one decision of *)
(* a client.  Messages never disappear, so each may arrive late, several   *)
(* times or never.  README.md lists the simplifications.                   *)
(*                                                                         *)
(* Dropped contains the rules that a run leaves out.  TLC must then find a *)
(* violation; otherwise the rule is unnecessary or the model too weak.     *)
(***************************************************************************)
EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS
  MaxProducers,    \* the number of consumer instances, each with a producer id
  MaxTransactions, \* the number of transactions of all producers together
  MaxBatches,      \* the number of batches that a transaction writes to each output
  Outputs,         \* the partitions that get batches and are named in the commit; may contain "source"
  Strays,          \* the partitions that get batches, but are not named in the commit
  HasFirstOffset,  \* whether holds have a first_offset; a client may then repeat a transaction whose outcome is unknown
  Faults,          \* a subset of {"fence", "forget"}
  Dropped          \* the rules that this run leaves out

VARIABLES
  record,      \* by transaction: the source record that it processes, from 1; 0 before its writes are sent
  requested,   \* the transactions whose commit request is sent
  coordinator, \* [producers: by id [status, nextEpoch, committedEpoch], committing: a set of transactions]
  answers,     \* the definite answers sent to clients: <<transaction, "committed" or "aborted">>
  markers,     \* the markers that may reach a partition, pushed or as answers: <<transaction, partition, outcome>>
  marked,      \* the acknowledged commit markers of the transactions in committing: <<transaction, partition>>
  log,         \* by partition: its batches [tx, sequence, state]; the state is "open", "committed" or "aborted"
  group,       \* in the source partition: [generation, offset, holds]; the offset is the number of processed records
  held,        \* the transactions whose hold has been acknowledged
  applied,     \* for the invariants: the transactions whose offset a commit marker has applied
  committed    \* for the invariants: the transactions that the coordinator has committed

clientVars == <<record, requested>>
coordinatorVars == <<coordinator, answers, markers, committed>>
groupVars == <<group, held, applied>>
vars == <<clientVars, coordinatorVars, marked, log, groupVars>>

Keeps(rule) == rule \notin Dropped
Max(a, b) == IF a > b THEN a ELSE b

Source == "source"
Written == Outputs \cup Strays
Participants == Outputs \cup {Source}
Partition == Participants \cup Strays
Sequence == 1..MaxBatches

(* Instance p is the owner of the source partition in generation p. Epochs start at 1, so that 0 means none. *)
Producer == 1..MaxProducers
Transaction == [producer : Producer, epoch : 1..MaxTransactions]
Begun == {tx \in Transaction : record[tx] > 0}

Batches(q, tx) == {k \in DOMAIN log[q] : log[q][k].tx = tx}
Copies(q, tx, sequence, states) == {k \in Batches(q, tx) : log[q][k].sequence = sequence /\ log[q][k].state \in states}

IsOpen(q, tx) == (q = Source /\ tx \in group.holds) \/ \E k \in Batches(q, tx) : log[q][k].state = "open"

-----------------------------------------------------------------------------
(* The coordinator. c is a state of it. *)

Unknown(status) == [status |-> status, nextEpoch |-> 1, committedEpoch |-> 0]
IsKnown(c, p) == c.producers[p].status \in {"active", "fenced"}

(* The answer to a partition's question that needs no log entry. *)
ReadAnswer(c, tx, q) ==
  LET own == c.producers[tx.producer]
  IN  IF tx \in c.committing /\ (q \in Participants \/ ~Keeps("commit answers for participants only")) THEN "committed"
      ELSE IF ~IsKnown(c, tx.producer) THEN IF Keeps("a log entry before the abort of an unknown producer") THEN "open" ELSE "aborted"
      ELSE IF tx.epoch < own.nextEpoch \/ ~Keeps("a log entry before the abort after a timeout") THEN "aborted"
      ELSE "open"

(* The answer from the state after an abort entry. *)
LoggedAnswer(c, tx, q) ==
  IF ~IsKnown(c, tx.producer) /\ ReadAnswer(c, tx, q) = "open" /\ Keeps("aborts for forgotten producers") THEN "aborted" ELSE ReadAnswer(c, tx, q)

MarkersOf(Answer(_, _), txs) == {m \in {<<tx, q, Answer(tx, q)>> : tx \in txs, q \in Partition} : m[3] # "open"}
ReadMarkers(c) == MarkersOf(LAMBDA tx, q : ReadAnswer(c, tx, q), Transaction)

(* A stale leader may answer from any earlier state. Every answer of every state therefore stays in markers. *)
(* These answers include the markers that the coordinator pushes.                                            *)
Enter(c, more) == coordinator' = c /\ markers' = markers \cup more \cup IF c = coordinator THEN {} ELSE ReadMarkers(c)

(* The outcome for a client, if the state already determines it; otherwise "open". *)
Outcome(c, tx) ==
  LET own == c.producers[tx.producer]
  IN  IF tx \in c.committing \/ (tx.epoch = own.committedEpoch /\ Keeps("the last committed epoch is remembered")) THEN "committed"
      ELSE IF ~IsKnown(c, tx.producer) /\ Keeps("unknown producers cannot commit")
        THEN IF Keeps("an unknown producer has an unknown outcome") THEN "unknown" ELSE "aborted"
      ELSE IF tx.epoch < own.committedEpoch /\ Keeps("older epochs have an unknown outcome") THEN "unknown"
      ELSE IF own.status = "fenced" /\ Keeps("fenced producers cannot commit") THEN "aborted"
      ELSE IF tx.epoch < own.nextEpoch /\ Keeps("decided epochs cannot commit") THEN "aborted"
      ELSE "open"

Tell(tx, outcome) == answers' = IF outcome \in {"committed", "aborted"} THEN answers \cup {<<tx, outcome>>} ELSE answers

Commit(tx) ==
  /\ tx \in requested
  /\ IF Outcome(coordinator, tx) = "open"
       THEN /\ Enter([coordinator EXCEPT !.committing = @ \cup {tx},
                                         !.producers[tx.producer].nextEpoch = tx.epoch + 1,
                                         !.producers[tx.producer].committedEpoch = tx.epoch], {})
            /\ committed' = committed \cup {tx}
            /\ Tell(tx, "committed")
       ELSE Tell(tx, Outcome(coordinator, tx)) /\ UNCHANGED <<coordinator, markers, committed>>
  /\ UNCHANGED <<clientVars, marked, log, groupVars>>

(* The request of a client, or a partition's question after the timeout. Both may come at any time. *)
Abort(tx) ==
  LET c == IF IsKnown(coordinator, tx.producer)
             THEN [coordinator EXCEPT !.producers[tx.producer].nextEpoch = Max(@, tx.epoch + 1)]
             ELSE coordinator
  IN  /\ record[tx] > 0
      /\ Enter(c, MarkersOf(LAMBDA t, q : IF Keeps("an abort spares a committed transaction") THEN LoggedAnswer(c, t, q) ELSE "aborted", {tx}))
      /\ Tell(tx, Outcome(c, tx))
      /\ UNCHANGED <<clientVars, committed, marked, log, groupVars>>

Complete(tx) ==
  /\ tx \in coordinator.committing
  /\ IF Keeps("all acknowledgements before completion") THEN \A q \in Participants : <<tx, q>> \in marked ELSE \E q \in Participants : <<tx, q>> \in marked
  /\ Enter([coordinator EXCEPT !.committing = @ \ {tx}], {})
  /\ marked' = {m \in marked : m[1] # tx}
  /\ UNCHANGED <<clientVars, answers, committed, log, groupVars>>

Fence(p) ==
  /\ "fence" \in Faults /\ coordinator.producers[p].status = "active"
  /\ Enter([coordinator EXCEPT !.producers[p].status = "fenced"], {})
  /\ UNCHANGED <<clientVars, answers, committed, marked, log, groupVars>>

Forget(p) ==
  /\ "forget" \in Faults /\ IsKnown(coordinator, p)
  /\ Enter([coordinator EXCEPT !.producers[p] = Unknown("forgotten"),
                               !.committing = IF Keeps("committing outlives the producer") THEN @ ELSE {tx \in @ : tx.producer # p}], {})
  /\ UNCHANGED <<clientVars, answers, committed, marked, log, groupVars>>

-----------------------------------------------------------------------------
(* The partitions *)

(* A partition remembers the epoch and the sequence of each producer's last batch. *)
IsNext(q, tx, sequence) ==
  LET own == {k \in DOMAIN log[q] : log[q][k].tx.producer = tx.producer /\ (log[q][k].state = "open" \/ Keeps("sequences outlive the transaction"))}
      last == log[q][CHOOSE k \in own : \A m \in own : m <= k]
  IN  IF own = {} THEN sequence = 1
      ELSE IF last.tx = tx THEN sequence = last.sequence + 1 \/ ~Keeps("deduplication of batches")
      ELSE sequence = 1 /\ (tx.epoch > last.tx.epoch \/ ~Keeps("batches of older epochs are refused"))

(* The batch opens its transaction, also one that has ended here before. *)
Write(q, tx, sequence) ==
  /\ record[tx] > 0 /\ IsNext(q, tx, sequence)
  /\ log' = [log EXCEPT ![q] = Append(@, [tx |-> tx, sequence |-> sequence, state |-> "open"])]
  /\ UNCHANGED <<clientVars, coordinatorVars, marked, groupVars>>

(* A repeated hold of a transaction that still holds the offset changes nothing, and is no step. *)
Hold(tx) ==
  /\ record[tx] > 0
  /\ tx.producer >= group.generation \/ ~Keeps("the generation check")
  /\ group.holds = {} \/ ~Keeps("one hold at a time")
  /\ HasFirstOffset => (group.offset <= record[tx] - 1 \/ ~Keeps("the first_offset check"))
  /\ group' = [group EXCEPT !.holds = @ \cup {tx}]
  /\ held' = held \cup {tx}
  /\ UNCHANGED <<clientVars, coordinatorVars, marked, log, applied>>

Acknowledge(q, tx) == marked' = IF tx \in coordinator.committing /\ q \in Participants THEN marked \cup {<<tx, q>>} ELSE marked

EndHold(tx, outcome) ==
  LET applies == outcome = "committed" /\ (tx.producer >= group.generation \/ Keeps("a commit marker ignores the generation"))
      offset == IF Keeps("offsets never move back") THEN Max(group.offset, record[tx]) ELSE record[tx]
  IN  /\ group' = [group EXCEPT !.holds = @ \ {tx}, !.offset = IF applies THEN offset ELSE @]
      /\ applied' = IF applies THEN applied \cup {tx} ELSE applied

(* Several epochs of a producer can be open in one partition, because a client does not wait for markers. *)
Mark(q, tx, outcome) ==
  LET Ends(batch) == batch.state = "open" /\ IF Keeps("a marker ends one epoch only") THEN batch.tx = tx ELSE batch.tx.producer = tx.producer
  IN  /\ record[tx] > 0 /\ <<tx, q, outcome>> \in markers
      /\ IF IsOpen(q, tx) THEN TRUE ELSE outcome = "committed" /\ tx \in coordinator.committing \* otherwise it changes nothing
      /\ log' = IF IsOpen(q, tx) THEN [log EXCEPT ![q] = [k \in DOMAIN @ |-> IF Ends(@[k]) THEN [@[k] EXCEPT !.state = outcome] ELSE @[k]]] ELSE log
      /\ IF q = Source /\ tx \in group.holds THEN EndHold(tx, outcome) ELSE UNCHANGED <<group, applied>>
      /\ IF outcome = "committed" THEN Acknowledge(q, tx) ELSE UNCHANGED marked
      /\ UNCHANGED <<clientVars, coordinatorVars, held>>

(* A stale leader does not find the transaction in its prefix of the log, and acknowledges the marker without an entry. *)
AcknowledgeStale(q, tx) ==
  /\ ~Keeps("markers are acknowledged through the log")
  /\ Acknowledge(q, tx)
  /\ UNCHANGED <<clientVars, coordinatorVars, log, groupVars>>

Readable(q) ==
  {k \in DOMAIN log[q] : /\ log[q][k].state # "aborted" \/ ~Keeps("readers skip aborted batches")
                         /\ (\A m \in 1..k : log[q][m].state # "open") \/ ~Keeps("readers stop at an open transaction")}

-----------------------------------------------------------------------------
(* The clients. A client that dies takes no more steps. *)

(* A new instance registers its producer and claims the source partition. *)
Start(p) ==
  /\ group.generation = p - 1
  /\ group' = [group EXCEPT !.generation = p]
  /\ Enter([coordinator EXCEPT !.producers[p].status = "active"], {})
  /\ UNCHANGED <<clientVars, answers, committed, marked, log, held, applied>>

(* The records that a client may process next. The first one comes from the answer to its claim. *)
NextRecords(tx) ==
  LET before == [tx EXCEPT !.epoch = @ - 1]
      mayRepeat == before \notin requested \/ <<before, "aborted">> \in answers \/ HasFirstOffset \/ ~Keeps("no repetition after an unknown outcome")
      mayAdvance == <<before, "committed">> \in answers \/ ~Keeps("the next record follows a commit")
  IN  IF tx.epoch = 1
        THEN IF group.generation >= tx.producer /\ (group.holds = {} \/ ~Keeps("a claim waits for holds")) THEN {group.offset + 1} ELSE {}
      ELSE IF record[before] = 0 THEN {}
      ELSE (IF mayRepeat THEN {record[before]} ELSE {}) \cup (IF mayAdvance THEN {record[before] + 1} ELSE {})

(* The client sends all batches and the hold. *)
Begin(tx) ==
  /\ record[tx] = 0 /\ Cardinality(Begun) < MaxTransactions
  /\ \E next \in NextRecords(tx) : record' = [record EXCEPT ![tx] = next]
  /\ UNCHANGED <<requested, coordinatorVars, marked, log, groupVars>>

Request(tx) ==
  /\ record[tx] > 0 /\ \A later \in Begun : later.producer = tx.producer => later.epoch <= tx.epoch
  /\ tx \in held \/ ~Keeps("the hold is acknowledged before the commit")
  /\ (\A q \in Outputs : \E k \in Batches(q, tx) : log[q][k].sequence = MaxBatches) \/ ~Keeps("batches are acknowledged before the commit")
  /\ requested' = requested \cup {tx}
  /\ UNCHANGED <<record, coordinatorVars, marked, log, groupVars>>

-----------------------------------------------------------------------------

Init ==
  /\ record = [tx \in Transaction |-> 0]
  /\ coordinator = [producers |-> [p \in Producer |-> Unknown("new")], committing |-> {}]
  /\ markers = ReadMarkers(coordinator)
  /\ log = [q \in Partition |-> <<>>]
  /\ group = [generation |-> 0, offset |-> 0, holds |-> {}]
  /\ requested = {} /\ answers = {} /\ marked = {} /\ held = {} /\ applied = {} /\ committed = {}

Next ==
  \/ \E p \in Producer : Start(p) \/ Fence(p) \/ Forget(p)
  \/ \E tx \in Transaction : Begin(tx)
  \/ \E tx \in Begun :
       \/ Hold(tx) \/ Request(tx) \/ Commit(tx) \/ Abort(tx) \/ Complete(tx)
       \/ \E q \in Written, sequence \in Sequence : Write(q, tx, sequence)
       \/ \E q \in Partition : Mark(q, tx, "committed") \/ Mark(q, tx, "aborted") \/ AcknowledgeStale(q, tx)

Spec == Init /\ [][Next]_vars

(* Only repeated messages are certain to arrive: commit markers, and the questions of partitions with their answers. *)
Push(tx) ==
  /\ Keeps("repeated commit markers") /\ tx \in coordinator.committing
  /\ Complete(tx) \/ \E q \in Participants : <<tx, q>> \notin marked /\ Mark(q, tx, "committed")

Ask(q, tx) == Keeps("questions of partitions") /\ IsOpen(q, tx) /\ (Abort(tx) \/ Mark(q, tx, LoggedAnswer(coordinator, tx, q)))

FairSpec == Spec /\ \A tx \in Transaction : WF_vars(Push(tx)) /\ \A q \in Partition : WF_vars(Ask(q, tx))

-----------------------------------------------------------------------------
(* The properties *)

NoAbortedRead ==
  /\ \A q \in Written : \A k \in Readable(q) : log[q][k].tx \in committed /\ q \in Participants
  /\ applied \subseteq committed

(* A participant may discard a late copy of a committed write, but never the only one. *)
Atomicity ==
  \A tx \in committed :
    /\ tx \in held => tx \in group.holds \cup applied
    /\ \A q \in Outputs, sequence \in Sequence : Copies(q, tx, sequence, {"aborted"}) # {} => Copies(q, tx, sequence, {"open", "committed"}) # {}

(* Answers stay in the set, so a commit after the answer "aborted" is a violation too. *)
AnswersAreTrue == \A answer \in answers : (answer[2] = "committed") = (answer[1] \in committed)

AtMostOnce ==
  \A q \in Outputs : \A k, m \in {n \in DOMAIN log[q] : log[q][n].state = "committed"} :
    (record[log[q][k].tx] = record[log[q][m].tx] /\ log[q][k].sequence = log[q][m].sequence) => k = m

(* The output of a record below the offset is committed, or waits for its commit marker. *)
OffsetMatchesOutput ==
  /\ \A tx \in applied : record[tx] <= group.offset
  /\ \A done \in 1..group.offset, q \in Outputs, sequence \in Sequence :
       \E tx \in committed : record[tx] = done /\ Copies(q, tx, sequence, {"open", "committed"}) # {}

FencedCommitsNothing == [][\A tx \in committed' \ committed : coordinator.producers[tx.producer].status = "active"]_vars

(* Copies of a hold may reopen a transaction any number of times, so "ends for good" would be too strong. *)
NothingStaysOpen == \A tx \in Transaction, q \in Partition : []<>(~IsOpen(q, tx))

CommitsTakeEffect ==
  <>[](/\ coordinator.committing = {}
       /\ \A tx \in committed : /\ tx \in applied
                                /\ \A q \in Outputs, sequence \in Sequence : Copies(q, tx, sequence, {"committed"}) \cap Readable(q) # {})
=============================================================================
