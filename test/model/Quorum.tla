------------------------------- MODULE Quorum -------------------------------
(***************************************************************************)
(* The rules for quorums and reconfigurations of one replica set.  The     *)
(* model is small enough for TLC to visit every state.  README.md lists    *)
(* the code for each action and the simplifications.                       *)
(*                                                                         *)
(* Dropped contains the rules that a run leaves out.  TLC must then find a *)
(* violation; otherwise the rule is unnecessary or the model too weak.     *)
(***************************************************************************)
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS
  Replica,      \* all replicas: voters, learners, and those that a change may add
  Nobody,       \* the vote of a replica that has not voted
  Sets,         \* the quorum sets of this run by name: [voters, w, r]
  First,        \* the name of the initial set
  Targets,      \* the names of the sets to which a leader may change
  MaxTerm,      \* the number of elections
  MaxLog,       \* the number of entries in a log
  MaxChanges,   \* the number of configuration entries in a log; a joint change has two
  MaxWipes,     \* the number of disks that are replaced by empty ones
  MaxDamages,   \* the number of disks that lose synced entries
  MaxTorn,      \* the number of restarts with a torn end of the log, which may have been synced
  MaxRollbacks, \* the number of disks that go back in time, with their terms and votes
  EarlyVotes,   \* whether each vote is a step of its own; otherwise an election is one step (see README.md)
  Dropped       \* the rules that this run leaves out

VARIABLES
  term, vote,   \* of each replica; on its disk before a message depends on them
  saved,        \* the term and vote on disk, in runs without that rule
  votes,        \* by candidate: the replicas that have voted for it so far
  leaders,      \* the replicas that lead now
  log,          \* of each replica: its entries [term, config], on disk or not
  disk,         \* of each replica: the entries that are certainly on its disk, also an old tail that it has truncated since
  match,        \* by leader: the log index that each replica has acknowledged in this term
  commit,       \* by leader: its commit index; 0 until it has committed in its term
  sent,         \* by term: the log of its leader, any part of which may reach any replica
  elected,      \* by term: the replicas that won an election
  committed,    \* for the invariants: the longest committed log, and the term that committed each entry
  wiped,        \* the replicas whose disk was replaced; their ids are never used again
  acknowledged, \* in runs that count old acknowledgements: the highest log index that each replica has acknowledged in any term
  doubt,        \* rule 10, by replica in doubt: [kind, boot, answers, goal]; rule 13: a forgetful replica has the boot term Unknown
  faults        \* the number of faults of each limited kind

vars == <<term, vote, saved, votes, leaders, log, disk, match, commit, sent, elected, committed, wiped, acknowledged, doubt, faults>>

Term == 1..MaxTerm
Keeps(rule) == rule \notin Dropped
Max(a, b) == IF a > b THEN a ELSE b
Min(a, b) == IF a < b THEN a ELSE b
Front(s, k) == SubSeq(s, 1, k)
IsPrefix(s, t) == Len(s) <= Len(t) /\ s = Front(t, Len(s))
Common(s, t) == CHOOSE k \in 0..Len(s) : /\ k <= Len(t) /\ Front(s, k) = Front(t, k)
                                         /\ (k < Len(s) /\ k < Len(t)) => s[k + 1] # t[k + 1]

-----------------------------------------------------------------------------
(* Logs and configurations *)

Entry(t, config) == [term |-> t, config |-> config]

LastOf(l) == [term |-> IF l = <<>> THEN 0 ELSE l[Len(l)].term, index |-> Len(l)]

AtLeast(p, q) == p.term > q.term \/ (p.term = q.term /\ p.index >= q.index)

ConfigIndexes(l) == {k \in 1..Len(l) : l[k].config # <<>>}

ConfigIndex(l) == IF ConfigIndexes(l) = {} THEN 0 ELSE CHOOSE k \in ConfigIndexes(l) : \A m \in ConfigIndexes(l) : m <= k

(* The newest configuration in the log, committed or not: the name of one set, or of two sets in a joint configuration. *)
Config(l) == IF ConfigIndexes(l) = {} THEN <<First>> ELSE l[ConfigIndex(l)].config

SetsOf(config) == {config[k] : k \in DOMAIN config}

Voters(config) == UNION {Sets[s].voters : s \in SetsOf(config)}

(* The replicas whose votes count, and those whose disks count. *)
Electing(s) == IF Keeps("7 learners do not vote") THEN Sets[s].voters ELSE Replica

Committing(s) == IF Keeps("7 learners do not count for commits") THEN Sets[s].voters ELSE Replica

Quorums == [s \in DOMAIN Sets |-> {who \in SUBSET Electing(s) : Cardinality(who) = Sets[s].r}]

CommitQuorum(config, who) == \A s \in SetsOf(config) : Cardinality(who \cap Committing(s)) >= Sets[s].w

ElectionQuorum(config, who) == \A s \in SetsOf(config) : Cardinality(who \cap Electing(s)) >= Sets[s].r

(*
 * A voter that the newest change removes may start elections, because it may be the only one that can complete the change.
 * In the code, a learner may do so after it has refused a candidate with a less up-to-date log. Here it needs no such request,
 * but only an entry, and a set in which it votes.
 *)
MayCampaign(i) ==
  \/ log[i] # <<>> /\ \E s \in DOMAIN Sets : i \in Sets[s].voters
  \/ i \in Voters(Config(log[i]))
  \/ ConfigIndex(log[i]) > 0 /\ i \in Voters(Config(Front(log[i], ConfigIndex(log[i]) - 1)))

(* Whether entry k of replica i and of term t's leader are equal. By `LogsMatch`, their terms decide this. *)
Matches(i, t, k) == IF k = 0 THEN TRUE ELSE k <= Len(log[i]) /\ k <= Len(sent[t]) /\ log[i][k].term = sent[t][k].term

-----------------------------------------------------------------------------
(* Helpers of the actions *)

InDoubt(i) == i \in DOMAIN doubt

Kind(i) == IF InDoubt(i) THEN doubt[i].kind ELSE "whole"

Unknown == MaxTerm + 1

Forgetful(i) == InDoubt(i) /\ doubt[i].boot = Unknown

NoAnswer == [kind |-> "none"]

Doubt(kind, boot) == [kind |-> kind, boot |-> boot, answers |-> [i \in Replica |-> NoAnswer], goal |-> [term |-> 0, index |-> 0]]

NoMatch == [i \in Replica |-> 0]

None == <<>>

(* Returns function f without the arguments in `out`, or with f[i] = v. *)
Without(f, out) == IF out \cap DOMAIN f = {} THEN f ELSE [i \in DOMAIN f \ out |-> f[i]]

With(f, i, v) == [j \in DOMAIN f \cup {i} |-> IF j = i THEN v ELSE f[j]]

(* Replica i enters term t with vote v, and is neither candidate nor leader any more. *)
Enter(i, t, v) ==
  /\ term' = [term EXCEPT ![i] = t]
  /\ vote' = [vote EXCEPT ![i] = v]
  /\ votes' = Without(votes, {i})
  /\ leaders' = leaders \ {i}
  /\ commit' = Without(commit, {i})
  /\ match' = Without(match, {i})

(* Replica i receives a message of term t. *)
Follow(i, t) == Enter(i, t, IF t > term[i] THEN Nobody ELSE vote[i])

(* The disk of i after a sync of its log through k. Later entries on the disk stay there if they follow those of the log. *)
Synced(i, k) == IF IsPrefix(Front(log[i], k), disk[i]) THEN disk[i] ELSE Front(log[i], k)

(* In doubt: the furthest end of a log in the answers of other voters. A candidate's log must reach it. *)
Floor(i) ==
  LET answered == {v \in Replica : doubt[i].answers[v].kind # "none"}
  IN  CHOOSE p \in {doubt[i].answers[v].last : v \in answered} : \A v \in answered : AtLeast(p, doubt[i].answers[v].last)

(* Whether the answers suffice for a floor (rule 10). *)
HasFloor(i) ==
  LET answer == doubt[i].answers
      answered == {v \in Replica : answer[v].kind # "none"}
      whole == {v \in answered : answer[v].kind = "whole"}
      damaged == {v \in answered : answer[v].kind = "damaged"} \cup (IF doubt[i].kind = "damaged" THEN {i} ELSE {})
      alike == \A v \in answered : answer[v].config = Config(log[i])
      named == SetsOf(Config(log[i])) \cup UNION {SetsOf(answer[v].config) : v \in answered}
  IN  /\ answered # {} /\ ~Forgetful(i)
      /\ i \in Voters(Config(log[i]))
      /\ \A v \in answered : answer[v].term <= term[i]
      /\ alike \/ \A s, t \in named : Sets[s].voters = Sets[t].voters
      /\ \A s \in named :
           LET set == Sets[s]
           IN  \/ alike /\ Cardinality(whole \cap set.voters) >= Cardinality(set.voters) - set.w + 1
               \/ set.voters \subseteq answered \cup {i} /\ Cardinality(damaged \cap set.voters) < set.w

(* Whether i votes for a candidate whose log ends at p. *)
AcceptsLog(i, p) ==
  /\ Keeps("4 votes for up-to-date logs only") => AtLeast(p, LastOf(log[i]))
  /\ IF InDoubt(i) THEN HasFloor(i) /\ AtLeast(p, Floor(i)) ELSE TRUE

-----------------------------------------------------------------------------
(* Elections *)

Grants(i, c, t) ==
  /\ i \notin wiped
  /\ term[i] < t \/ (term[i] = t /\ vote[i] \in {Nobody, c})
  /\ AcceptsLog(i, LastOf(log[c]))

(*
 * Replica c becomes the leader of term t. Its first entry is a no-op if the log has room for it. Without room, the leader commits
 * nothing, but the invariants apply to it.
 *)
Lead(c, t, voters) ==
  LET first == IF Len(log[c]) < MaxLog THEN Append(log[c], Entry(t, <<>>)) ELSE log[c]
      out == {c} \cup voters
  IN  /\ votes' = Without(votes, out)
      /\ leaders' = (leaders \ voters) \cup {c}
      /\ commit' = With(Without(commit, out), c, 0)
      /\ match' = With(Without(match, out), c, NoMatch)
      /\ log' = [log EXCEPT ![c] = first]
      /\ sent' = [sent EXCEPT ![t] = first]
      /\ elected' = [elected EXCEPT ![t] = @ \cup {c}]
      /\ doubt' = [i \in DOMAIN doubt |-> [doubt[i] EXCEPT !.goal = [term |-> t, index |-> Len(log[c])]]]
      /\ UNCHANGED <<saved, disk, committed, wiped, acknowledged, faults>>

(* The smallest sets of voters that elect c. Further votes would only bind their voters. *)
Electorates(c) ==
  LET one(s) == {q \cup {c} : q \in {q \in Quorums[s] : c \in Electing(s) => c \in q}}
      config == Config(log[c])
  IN  IF Len(config) = 1 THEN one(config[1]) ELSE {q[1] \cup q[2] : q \in one(config[1]) \X one(config[2])}

Newest == CHOOSE t \in {term[i] : i \in Replica} : \A i \in Replica : term[i] <= t

(* The terms in which c may start an election. It may do so at any time, unlike in the code. Terms have no gaps (see README.md). *)
TermsFor(c) == IF c \in wiped \/ ~MayCampaign(c) \/ InDoubt(c) THEN {} ELSE (term[c] + 1)..Min(Newest + 1, MaxTerm)

(* Replica c starts an election in term t and wins it with the votes of `who`. *)
Elect(c, t, who) ==
  /\ \A i \in who \ {c} : Grants(i, c, t)
  /\ term' = [i \in Replica |-> IF i \in who THEN t ELSE term[i]]
  /\ vote' = [i \in Replica |-> IF i \in who THEN c ELSE vote[i]]
  /\ Lead(c, t, who)

StartElection(c) ==
  /\ \E t \in TermsFor(c) : term' = [term EXCEPT ![c] = t]
  /\ vote' = [vote EXCEPT ![c] = c]
  /\ votes' = With(votes, c, {c})
  /\ leaders' = leaders \ {c}
  /\ commit' = Without(commit, {c})
  /\ match' = Without(match, {c})
  /\ UNCHANGED <<saved, log, disk, sent, elected, committed, wiped, acknowledged, doubt, faults>>

Vote(i, c) ==
  /\ i \notin votes[c] /\ \E who \in Electorates(c) : votes[c] \cup {i} \subseteq who
  /\ Grants(i, c, term[c])
  /\ term' = [term EXCEPT ![i] = term[c]]
  /\ vote' = [vote EXCEPT ![i] = c]
  /\ votes' = [Without(votes, {i}) EXCEPT ![c] = @ \cup {i}]
  /\ leaders' = leaders \ {i}
  /\ commit' = Without(commit, {i})
  /\ match' = Without(match, {i})
  /\ UNCHANGED <<saved, log, disk, sent, elected, committed, wiped, acknowledged, doubt, faults>>

Win(c) ==
  /\ votes[c] \in Electorates(c)
  /\ Lead(c, term[c], {})
  /\ UNCHANGED <<term, vote>>

-----------------------------------------------------------------------------
(* Replication *)

Add(l, config) ==
  /\ Len(log[l]) < MaxLog
  /\ log' = [log EXCEPT ![l] = Append(@, Entry(term[l], config))]
  /\ sent' = [sent EXCEPT ![term[l]] = log'[l]]
  /\ UNCHANGED <<term, vote, saved, votes, leaders, disk, match, commit, elected, committed, wiped, acknowledged, doubt, faults>>

Propose(l) == l \in leaders /\ Add(l, <<>>)

(* Replica i receives entry k of term t's leader. If the entries before it match, it replaces a conflicting entry and all after it. *)
Accept(i, t, k) ==
  /\ i \notin wiped /\ ~Forgetful(i) /\ i \notin elected[t]
  /\ IF Keeps("4 entries follow a matching entry") THEN Matches(i, t, k - 1) ELSE k - 1 <= Len(log[i])
  /\ IF Keeps("4 truncate at a conflict only") THEN ~Matches(i, t, k) ELSE Matches(i, t, k) => k < Len(log[i])
  /\ log' = [log EXCEPT ![i] = Append(Front(@, k - 1), sent[t][k])]
  /\ Follow(i, t)
  /\ UNCHANGED <<saved, disk, sent, elected, committed, wiped, acknowledged, doubt, faults>>

(* The replicas other than leader l that have acknowledged entry k. `m` contains the acknowledgements of this term. *)
Holders(l, m, k) == {i \in Replica \ {l} : IF Keeps("4 acknowledgements of this term only") THEN m[i] >= k ELSE Max(m[i], acknowledged[i]) >= k}

(* Whether leader l may commit through entry k by counting replicas. *)
MayCommit(l, k) == Keeps("3 commit by counting the own term only") => log[l][k].term = term[l]

(* The committed log after leader l has committed through k. *)
Longer(l, k) ==
  IF k <= Len(committed) THEN committed
  ELSE committed \o [m \in 1..(k - Len(committed)) |-> [entry |-> log[l][Len(committed) + m], by |-> term[l]]]

(* Replica i acknowledges that its disk equals the log of leader l through k. *)
Acknowledge(i, l, k) ==
  LET t == term[l]
      m == [match[l] EXCEPT ![i] = k]
  IN  /\ i # l /\ i \notin wiped /\ ~Forgetful(i) /\ l \in leaders /\ t >= term[i]
      /\ Matches(i, t, k)
      /\ term' = [term EXCEPT ![i] = t]
      /\ vote' = [vote EXCEPT ![i] = IF t > term[i] THEN Nobody ELSE @]
      /\ votes' = Without(votes, {i})
      /\ leaders' = leaders \ {i}
      /\ match' = [Without(match, {i}) EXCEPT ![l] = m]
      /\ disk' = [disk EXCEPT ![i] = IF Keeps("2 entries on disk before acknowledged") THEN Synced(i, k) ELSE @]
      /\ acknowledged' = IF Keeps("4 acknowledgements of this term only") THEN acknowledged ELSE [acknowledged EXCEPT ![i] = Max(@, k)]
      /\ IF k > commit[l] /\ MayCommit(l, k) /\ CommitQuorum(Config(log[l]), Holders(l, m, k))
         THEN /\ commit' = [Without(commit, {i}) EXCEPT ![l] = k]
              /\ committed' = Longer(l, k)
         ELSE /\ commit' = Without(commit, {i})
              /\ UNCHANGED committed
      /\ UNCHANGED <<saved, log, sent, elected, wiped, doubt, faults>>

(* Leader l commits through k without a new acknowledgement: after its own sync, or with a new configuration. *)
Commit(l, k) ==
  LET others == Holders(l, match[l], k)
      self == ~CommitQuorum(Config(log[l]), others)
  IN  /\ MayCommit(l, k)
      /\ CommitQuorum(Config(log[l]), others \cup {l})
      /\ disk' = [disk EXCEPT ![l] = IF self /\ Keeps("2 the leader counts itself after its sync") THEN Synced(l, k) ELSE @]
      /\ commit' = [commit EXCEPT ![l] = k]
      /\ committed' = Longer(l, k)
      /\ UNCHANGED <<term, vote, saved, votes, leaders, log, match, sent, elected, wiped, acknowledged, doubt, faults>>

-----------------------------------------------------------------------------
(* Changing voters, W and R *)

Picks(s, n) == {who \in SUBSET Sets[s].voters : Cardinality(who) = n}

Meet(s, n, t, m) == \A p \in Picks(s, n), q \in Picks(t, m) : p \cap q # {}

(* Pairs of sets whose quorums overlap, so that a change in one step is safe. *)
Overlapping == {p \in (DOMAIN Sets) \X (DOMAIN Sets) :
  LET s == p[1]
      t == p[2]
  IN  Meet(s, Sets[s].w, t, Sets[t].r) /\ Meet(s, Sets[s].r, t, Sets[t].w) /\ Meet(s, Sets[s].r, t, Sets[t].r)}

Change(l, s) ==
  /\ l \in leaders /\ s # Config(log[l])[1]
  /\ Cardinality(ConfigIndexes(log[l])) < MaxChanges
  /\ Keeps("6 a change follows a commit of the own term") => commit[l] > 0
  /\ Keeps("6 one change at a time") => Len(Config(log[l])) = 1 /\ ConfigIndex(log[l]) <= commit[l]
  /\ ~Keeps("6 joint") /\ Keeps("6 single steps overlap") => <<Config(log[l])[1], s>> \in Overlapping
  /\ Add(l, IF Keeps("6 joint") THEN <<Config(log[l])[1], s>> ELSE <<s>>)

LeaveJoint(l) ==
  /\ l \in leaders /\ Len(Config(log[l])) = 2
  /\ Keeps("6 a joint configuration commits before its end") => ConfigIndex(log[l]) <= commit[l]
  /\ Add(l, <<Config(log[l])[2]>>)

-----------------------------------------------------------------------------
(* Faults *)

(* Replica i restarts with log l. Its messages remain: votes, acknowledgements and entries. *)
Restart(i, l) ==
  LET kept == IF Keeps("2 term and vote on disk before sent") THEN [term |-> term[i], vote |-> vote[i]] ELSE saved[i]
      hard == IF kept.term < LastOf(l).term THEN [term |-> LastOf(l).term, vote |-> Nobody] ELSE kept
  IN  /\ Enter(i, hard.term, hard.vote)
      /\ log' = [log EXCEPT ![i] = l]
      /\ disk' = [disk EXCEPT ![i] = l]
      /\ UNCHANGED <<saved, sent, elected, committed, acknowledged>>

(* The possible logs after a crash: those between the certain entries and the whole log. A truncation may be undone. *)
Survivors(i) == {disk[i]} \cup {Front(log[i], k) : k \in Common(log[i], disk[i])..Len(log[i])}

(* Crashes that lose nothing are left out, because lost messages have the same effect. *)
Crash(i) ==
  /\ i \notin wiped
  /\ \E l \in IF Keeps("2 term and vote on disk before sent") THEN Survivors(i) \ {log[i]} ELSE Survivors(i) : Restart(i, l)
  /\ doubt' = IF InDoubt(i) THEN With(doubt, i, Doubt(doubt[i].kind, IF Forgetful(i) THEN Unknown ELSE term'[i])) ELSE doubt
  /\ UNCHANGED <<wiped, faults>>

(* The end of the log is unreadable after a crash. No synced entry is lost, but the replica cannot know that. *)
Tear(i) ==
  /\ i \notin wiped /\ faults.torn < MaxTorn /\ ~InDoubt(i)
  /\ \E l \in Survivors(i) : Restart(i, l)
  /\ doubt' = With(doubt, i, Doubt("torn", term'[i]))
  /\ faults' = [faults EXCEPT !.torn = @ + 1]
  /\ UNCHANGED wiped

(* A disk loses synced entries, which may have been acknowledged. *)
Damage(i) ==
  /\ i \notin wiped /\ faults.damages < MaxDamages /\ disk[i] # <<>>
  /\ \E k \in 0..(Len(disk[i]) - 1) : Restart(i, Front(disk[i], k))
  /\ doubt' = IF Keeps("10 damage is not absence") THEN With(doubt, i, Doubt("damaged", IF Forgetful(i) THEN Unknown ELSE term'[i])) ELSE doubt
  /\ faults' = [faults EXCEPT !.damages = @ + 1]
  /\ UNCHANGED wiped

(*
 * A disk goes back in time, and its broker notices that. The log and the hard state may come from different times: any log that
 * a leader has sent in a term that the replica has entered, and any earlier term without a vote.
 *)
Rollback(i) ==
  /\ i \notin wiped /\ faults.rollbacks < MaxRollbacks
  /\ \E t \in 0..term[i] : \E l \in {<<>>} \cup UNION {{Front(sent[u], k) : k \in 1..Len(sent[u])} : u \in 1..t} :
       /\ Enter(i, t, Nobody)
       /\ log' = [log EXCEPT ![i] = l]
       /\ disk' = [disk EXCEPT ![i] = l]
       /\ doubt' = With(doubt, i, Doubt("damaged", IF Keeps("13 a forgetful replica asks for terms") THEN Unknown ELSE t))
  /\ faults' = [faults EXCEPT !.rollbacks = @ + 1]
  /\ UNCHANGED <<saved, sent, elected, committed, wiped, acknowledged>>

(* A disk is replaced by an empty one. The replica on it gets a new id, which is another member of Replica. *)
Wipe(i) ==
  /\ i \notin wiped /\ faults.wipes < MaxWipes
  /\ faults' = [faults EXCEPT !.wipes = @ + 1]
  /\ Enter(i, 0, Nobody)
  /\ log' = [log EXCEPT ![i] = <<>>]
  /\ disk' = [disk EXCEPT ![i] = <<>>]
  /\ wiped' = IF Keeps("7 a wiped disk is a new replica") THEN wiped \cup {i} ELSE wiped
  /\ doubt' = Without(doubt, {i})
  /\ UNCHANGED <<saved, sent, elected, committed, acknowledged>>

-----------------------------------------------------------------------------
(* Rule 10: the end of a doubt *)

(* Replica d learns where the log of leader l ends. If it was in doubt at the election of l, it may have learned that then (see Lead). *)
AskLeader(d, l) ==
  /\ d # l /\ d \notin wiped /\ InDoubt(d) /\ ~Forgetful(d) /\ l \in leaders /\ doubt[d].goal.term < term[l]
  /\ LET index == IF Keeps("10 doubt ends where the leader's log does") THEN Len(log[l]) ELSE Common(log[l], disk[l])
     IN  doubt' = [doubt EXCEPT ![d].goal = [term |-> term[l], index |-> index]]
  /\ UNCHANGED <<term, vote, saved, votes, leaders, log, disk, match, commit, sent, elected, committed, wiped, acknowledged, faults>>

(* Voter v answers where its log ends. Its term is above all terms in which d may have acknowledged the lost entries. *)
AskVoter(d, v) ==
  /\ d # v /\ d \notin wiped /\ v \notin wiped /\ InDoubt(d) /\ ~Forgetful(d) /\ v \in Voters(Config(log[d]))
  /\ LET t == IF Keeps("10 answers come from a newer term") THEN Max(term[v], Max(term[d], doubt[d].boot + 1)) ELSE term[v]
     IN  /\ t <= MaxTerm
         /\ IF t > term[v] THEN v \notin leaders /\ Follow(v, t) ELSE UNCHANGED <<term, vote, votes, leaders, commit, match>>
         /\ doubt' = [doubt EXCEPT ![d].answers[v] = [kind |-> Kind(v), term |-> t, last |-> LastOf(log[v]), config |-> Config(log[v])]]
  /\ UNCHANGED <<saved, log, disk, sent, elected, committed, wiped, acknowledged, faults>>

(* Replica d receives the answer of v, and enters its term. *)
ReceiveAnswer(d, v) ==
  /\ InDoubt(d) /\ doubt[d].answers[v].kind # "none" /\ doubt[d].answers[v].term > term[d]
  /\ Follow(d, doubt[d].answers[v].term)
  /\ UNCHANGED <<saved, log, disk, sent, elected, committed, wiped, acknowledged, doubt, faults>>

RepairedByLeader(d) ==
  LET goal == doubt[d].goal
  IN  goal.term = term[d] /\ term[d] > 0 /\ Matches(d, goal.term, goal.index)

EndDoubt(d) ==
  /\ d \notin wiped /\ InDoubt(d) /\ ~Forgetful(d)
  /\ \/ RepairedByLeader(d) /\ disk' = [disk EXCEPT ![d] = Synced(d, doubt[d].goal.index)]
     \/ HasFloor(d) /\ AtLeast(LastOf(log[d]), Floor(d)) /\ disk' = [disk EXCEPT ![d] = log[d]]
  /\ doubt' = Without(doubt, {d})
  /\ UNCHANGED <<term, vote, saved, votes, leaders, log, match, commit, sent, elected, committed, wiped, acknowledged, faults>>

-----------------------------------------------------------------------------
(* Rule 13: a forgetful replica learns the terms that it may have forgotten *)

(* Any replica v tells d its term, the end of its log, its configuration, and whether it leads with d as a learner. *)
AskTerm(d, v) ==
  /\ d # v /\ v \notin wiped /\ Forgetful(d)
  /\ doubt' = [doubt EXCEPT ![d].answers[v] = [kind |-> Kind(v), term |-> term[v], last |-> LastOf(log[v]), config |-> Config(log[v]),
                                             teaches |-> v \in leaders /\ d \notin Voters(Config(log[v]))]]
  /\ UNCHANGED <<term, vote, saved, votes, leaders, log, disk, match, commit, sent, elected, committed, wiped, acknowledged, faults>>

LearnTerms(d) ==
  /\ Forgetful(d)
  /\ LET answer == doubt[d].answers
         answered == {v \in Replica : answer[v].kind # "none"}
         damaged == {d} \cup {v \in answered : answer[v].kind = "damaged"}
         tails == {[last |-> answer[v].last, config |-> answer[v].config] : v \in answered}
                  \cup {[last |-> LastOf(log[d]), config |-> Config(log[d])]}
         newest == CHOOSE p \in tails : \A q \in tails : AtLeast(p.last, q.last)
         terms == {term[d]} \cup {answer[v].term : v \in answered}
         highest == CHOOSE t \in terms : \A u \in terms : u <= t
     IN  /\ answered # {}
         /\ \/ \A s \in SetsOf(newest.config) :
                 /\ Keeps("13 all voters answer") => Sets[s].voters \subseteq answered \cup {d}
                 /\ Cardinality(damaged \cap Sets[s].voters) < Sets[s].r
            \/ \E l \in answered :
                 /\ answer[l].teaches /\ answer[l].term = highest
                 /\ ElectionQuorum(answer[l].config, answered \ damaged)
         /\ Enter(d, highest, d)
         /\ doubt' = With(doubt, d, Doubt("damaged", highest))
  /\ UNCHANGED <<saved, log, disk, sent, elected, committed, wiped, acknowledged, faults>>

-----------------------------------------------------------------------------

Init ==
  /\ term = [i \in Replica |-> 0]
  /\ vote = [i \in Replica |-> Nobody]
  /\ saved = IF Keeps("2 term and vote on disk before sent") THEN None ELSE [i \in Replica |-> [term |-> 0, vote |-> Nobody]]
  /\ votes = None
  /\ leaders = {}
  /\ log = [i \in Replica |-> <<>>]
  /\ disk = [i \in Replica |-> <<>>]
  /\ match = None
  /\ commit = None
  /\ sent = [t \in Term |-> <<>>]
  /\ elected = [t \in Term |-> {}]
  /\ committed = <<>>
  /\ wiped = {}
  /\ acknowledged = IF Keeps("4 acknowledgements of this term only") THEN None ELSE NoMatch
  /\ doubt = None
  /\ faults = [wipes |-> 0, damages |-> 0, torn |-> 0, rollbacks |-> 0]

Next ==
  \/ IF EarlyVotes
     THEN \/ \E c \in Replica : StartElection(c)
          \/ \E c \in DOMAIN votes : Win(c) \/ \E i \in Replica \ {c} : Vote(i, c)
     ELSE \E c \in Replica : \E t \in TermsFor(c) : \E who \in Electorates(c) : Elect(c, t, who)
  \/ \E i \in Replica :
       \/ Propose(i)
       \/ \E t \in Max(term[i], 1)..MaxTerm : \E k \in 1..Len(sent[t]) : Accept(i, t, k)
       \/ \E l \in leaders : \E k \in (match[l][i] + 1)..Len(log[i]) : Acknowledge(i, l, k)
       \/ Crash(i) \/ Tear(i) \/ Damage(i) \/ Wipe(i) \/ Rollback(i) \/ EndDoubt(i) \/ LearnTerms(i)
       \/ \E j \in Replica : AskLeader(i, j) \/ AskVoter(i, j) \/ ReceiveAnswer(i, j) \/ AskTerm(i, j)
  \/ \E l \in leaders :
       \/ \E k \in (commit[l] + 1)..Len(log[l]) : Commit(l, k)
       \/ \E s \in Targets : Change(l, s)
       \/ LeaveJoint(l)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
(* Invariants *)

OneLeaderPerTerm == \A t \in Term : Cardinality(elected[t]) <= 1

(* Every leader has all entries that were committed before its term. *)
LeaderCompleteness ==
  \A l \in leaders :
    \A k \in DOMAIN committed : committed[k].by < term[l] => k <= Len(log[l]) /\ log[l][k] = committed[k].entry

(* All leaders commit the same entries. Therefore all state machines apply the same entries. *)
CommitsAgree == \A l \in leaders : \A k \in 1..commit[l] : log[l][k] = committed[k].entry

(* Two entries with the same index and term are equal, and so are all entries before them. *)
LogsMatch ==
  \A i, j \in Replica : \A k \in 1..Len(log[i]) :
    (k <= Len(log[j]) /\ log[i][k].term = log[j][k].term) => Front(log[i], k) = Front(log[j], k)

(* Rules 3 and 9: a read that R voters confirm returns all entries that were committed before it began. *)
ReadsAreCurrent ==
  \A l \in leaders :
    /\ Keeps("3 reads wait for a commit of the own term") => commit[l] > 0
    /\ Keeps("9 reads are confirmed by R") =>
         ElectionQuorum(Config(log[l]), {l} \cup {i \in Replica \ wiped : term[i] <= term[l] /\ ~InDoubt(i)})
    => commit[l] = Len(committed)

(* Without reconfigurations, committed entries are on W disks, minus the damaged and wiped ones. *)
OnEnoughDisks ==
  (MaxChanges = 0) =>
    LET holders == {i \in Replica : \A k \in DOMAIN committed : k <= Len(disk[i]) /\ disk[i][k] = committed[k].entry}
    IN  Cardinality(holders \cap Sets[First].voters) + faults.damages + faults.wipes + faults.rollbacks >= Sets[First].w

-----------------------------------------------------------------------------
(* States with the same view are one state for TLC. The view leaves out values that no later step reads. *)

Alive == Replica \ wiped

View ==
  LET isFinal == faults.rollbacks = MaxRollbacks /\ \A i \in Replica : ~Forgetful(i)  \* no term can fall any more
      past(t) == isFinal /\ \A i \in Alive : term[i] > t \/ i \in elected[t]
      settled(t) == isFinal /\ \A i \in Alive : term[i] >= t /\ ~(i \in DOMAIN votes /\ term[i] = t)
  IN  << term,
         [i \in Replica |-> IF settled(term[i]) THEN Nobody ELSE vote[i]],
         saved, votes, leaders, log, disk, match, commit,
         [t \in Term |-> IF past(t) THEN <<>> ELSE sent[t]],
         [t \in Term |-> IF past(t) THEN {} ELSE elected[t]],
         [k \in DOMAIN committed |-> [committed[k] EXCEPT !.by = IF settled(@) THEN 0 ELSE @]],
         wiped, acknowledged, doubt, faults >>
=============================================================================
