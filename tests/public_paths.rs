//! A program that was written for an earlier build still finds every item where it was, whichever crate has it now.
//! There is nothing to run: these lists compile only if everything in them exists. What goes must leave an alias.

use std::io::Empty;

use seedstorm::protocol::Protocol;
use seedstorm::protocol::raft::Raft;
use seedstorm::*;

/// Imports items.
macro_rules! items {
    ($($($module:ident)::+ { $($item:ident)+ })+) => {
        $(const _: () = {
            #[expect(unused_imports, reason = "that it can be imported is the test")]
            use $($module)::+::{$($item as _),+};
        };)+
    };
}

/// Names the public parts of types: `.field`, `|Variant` and `method`, unless it has type parameters.
macro_rules! members {
    ($($type:ty { $(.$field:tt)* $(|$variant:ident)* $($method:ident)* })+) => {
        $(const _: () = {
            type This = $type;
            $(const _: fn(&This) = |this| { let _ = &this.$field; };)*
            $(const _: fn(&This) = |this| { let _ = matches!(this, This::$variant { .. }); };)*
            $(const _: () = { let _ = This::$method; };)*
        };)+
    };
}

type Node = <Raft as Protocol>::Node;
type Checks = <Raft as Protocol>::Checks;
type Workload = <Raft as Protocol>::Workload;

/// The derive macro and its trait have the same name, so that an import finds either.
const _: fn() -> &'static str = || {
    #[derive(Clone, Debug, process::Names)]
    struct Message;
    process::Names::name(&Message)
};

items! {
    seedstorm { check }
    seedstorm::campaign { Artifacts CampaignOptions CampaignOutcome CampaignVerdict Check CorpusCase CorpusStatus
        Coverage CoverageGap DeterminismCheck FREQUENCIES_FILE FailingRun FailureSignature Finding Frequencies Job
        Nondeterminism ProgressListener RecheckSample Results ScenarioResults SeedResult SeedVerdict Shard Share Slowest
        StopReason Tally TooFewRuns UnusableFile check interval run }
    seedstorm::campaign::kill { Cell DetectedBy Matrix Profile SeedsToDetect }
    seedstorm::campaign::stats { Estimate Part RunValues Samples interval mean normal_quantile proportion rate share
        time_share }
    seedstorm::cli { Exit run run_captured }
    seedstorm::distribution { Distribution exponential log_uniform }
    seedstorm::fault { AfterFact Budgets DrawOverride DrawValue Fault FaultEntry FaultKind FaultPlan FixedFate LinkEnd
        MessageOverride Noise Reseed StrikePoint Target Unsynced }
    seedstorm::fault::budget { unavailable }
    seedstorm::fault::coverage { FaultCounts FaultCoverage }
    seedstorm::fault::draw { Names Placement PlanContext PlanError Targets draw swarm_odds validate }
    seedstorm::fault::links { Cut Links Shape covers shuffle }
    seedstorm::fault::spec { Budget ClogSpec CrashSpec DamageSpec DelaySpec Direction DiskFullSpec DriftSpec
        DuplicateSpec Durability Faults JumpSpec KillSpec LossSpec PartitionSpec PauseSpec Per PowerSpec RetireSpec
        SeedOverrides SlowSpec StartSpec StrikeSpec SyncFailSpec UpgradeSpec WipeSpec }
    seedstorm::history { Event Events Format HistoryOp Kind ReadError Value events value write_edn write_jsonl }
    seedstorm::history::checker { Anomaly CheckResult Consistency FailMeaning FromHistory HistoryModel Level
        ListAppendResult LocalAnomaly ObjectModel Operation Shape Table Workload check_consistency check_history
        check_history_from initial_value list_append list_append_at normalise pair register_transactions stability_times
        strongest_level transactions with_plain_values }
    seedstorm::history::explain { Describe Explanation Possible Step explain label }
    seedstorm::history::linearizability { Call Counterexample Limits Model SearchStats Verdict check find_order }
    seedstorm::history::linearizability::models { Counter CounterOp MaybeNumber Micro Mutex MutexOp Queue QueueOp
        Register RegisterOp Registers Set SetOp Text TextOp }
    seedstorm::history::operations { Answer History Moment Operation }
    seedstorm::history::serializability { Analysis Anomaly AnomalyWitness Dependency Edge MAX_EDGES_SEARCHED Transaction
        TxnStatus VersionOrder check check_in_time }
    seedstorm::ids { ClientId Endpoint NodeId NodeSet OpId Voters }
    seedstorm::json { Alternatives Error Place fields_of from_str from_value line_and_column locate parse
        schema_by_example schema_of to_string to_string_pretty to_value write_line }
    seedstorm::process { ClientId ClusterLayout Damage Durable Effect ElidedList Embed Encoded Foreign ForeignDisk Group
        Io MonotonicTime Names Never NodeId NodeSet NodeStatus OpId Outbox Payload Process RandomSource Ratio Shared
        SingleValueDisk Span Time TurnRng Voters WallTime WriteId WriteOf }
    seedstorm::process::turn { Input boot turn }
    seedstorm::property { ClusterLayout ClusterView Convergence Evaluation EventContext Evidence FaultKind NodeId
        NodeSet NodeSource NodeView OpId Phase Process Properties Property PropertyInfo PropertyResults Time Violation
        WorldEvent }
    seedstorm::property::measure { Measure Quantile Reading Summary TimeWhile WaitSummary Waits each fraction per_second
        percentile summary summary_of_times }
    seedstorm::property::projected { Projected Projection with_inner_nodes }
    seedstorm::property::series { Series SeriesUnit }
    seedstorm::protocol { BugInfo ConfigOf HealedTiming ParamError Protocol ProtocolInfo Schemas Setup WorkloadParams }
    seedstorm::protocol::checkpoint { CheckpointConfig CheckpointParams Disk Edge Fact Item Line Link Message Method
        Received RecoveryId Saved State Timer Worker Write }
    seedstorm::protocol::checkpoint::check { All CheckpointThere ConsistentCut NothingTakenBack SameResult }
    seedstorm::protocol::commit { Account Balance BankLoad BankParams Branch Change CommitConfig CommitNode CommitParams
        CoordinatorRecord CoordinatorState Fact Log Message OngoingTxn Op Outcome ParticipantState Record Refusal Reply
        Stage Timer Txn }
    seedstorm::protocol::commit::check { Agreement AllDecide CommitNeedsAllYes Cooperation ExactTransfers FailuresFinal
        InTimeCommits Irrevocable LocksHeld LocksReleased MoneyConserved NeverBlocks NoFailuresCommit NonBlockingRule
        OfThreePhase OfTwoPhase OncePerRequest Serializable }
    seedstorm::protocol::convergence_bound { ConvergencePace Elections majority_core quorum_core }
    seedstorm::protocol::coordination { Action Answer Compare Coordination CoordinationConfig CoordinationParams Disk
        Event Fact Field HostsService Instance Item LeaseId Load LoadParams MAX_NODES Message Name Op Outcome Registers
        Registry Relation Reply Revision Server Session StoreReply StoreRequest Stored Timer Txn Updates UserFact
        UsesService Write instances next_boot serve service_config }
    seedstorm::protocol::coordination::check { All CallsCounted LeasesEnd LeasesLast NoLostUpdates RegistryModel
        TokensGrow UsersServed WatchesComplete }
    seedstorm::protocol::heartbeat { ActiveParams Arrivals Clocks DetectorParams Fact Heartbeat HeartbeatConfig
        HeartbeatParams HybridParams Message PassiveParams PhiParams Timer }
    seedstorm::protocol::heartbeat::check { All DetectionBound EventualStrongAccuracy EventualWeakAccuracy
        StrongAccuracy StrongCompleteness WeakAccuracy WeakCompleteness }
    seedstorm::protocol::heartbeat::swim { Accusation LifeguardParams MemberState Probe Probing Status Swim SwimBug
        SwimHeader SwimParams Update }
    seedstorm::protocol::heartbeat::swim::check { BoundedPiggyback IndependentSuspicions NewsInOrder OwnIncarnation
        SuspicionBeforeDeath TimeBoundedCompleteness TrueMembership }
    seedstorm::protocol::heartbeat::topology { Topology WatchGraph }
    seedstorm::protocol::kv { Answer Key Kind Kv KvParams Op ReplicatedStore Reply Store Value }
    seedstorm::protocol::kv::check { Agreement All ExactlyOnce Linearizable ReplicasEqual SessionOrder StoreModel }
    seedstorm::protocol::multi_paxos { Accepted BUGS Command Commands Disk Fact Log Message MultiPaxos MultiPaxosConfig
        MultiPaxosParams Promise Slot Timer Write }
    seedstorm::protocol::multi_paxos::check { AcceptancesKept AcceptsCurrentBallot All AllOf BallotsMonotone
        ChoiceIsStable DecidedPrefix ExactlyOnce Linearizable OneDecisionPerSlot OneValuePerBallotSlot ReplicasEqual
        SessionOrder }
    seedstorm::protocol::paxos { Acceptor Ask Ballot Fact Message Paxos PaxosConfig PaxosParams PaxosWorkload Proposal
        Timer Value }
    seedstorm::protocol::paxos::check { Agreement All BallotsMonotone NoFalseLearning Nontriviality P2c }
    seedstorm::protocol::primary_backup { CopyId Disk Fact Message PrimaryBackup PrimaryBackupConfig PrimaryBackupParams
        Recovery Replication Server Timer View Write }
    seedstorm::protocol::primary_backup::check { All DataThere KeptPromise OnePrimary WritesKept }
    seedstorm::protocol::raft { Adapted Append AsRaftFact BUGS Change Command Disk Entry Fact ForeignEntry HardState
        Index LeaseGuard Log LogEntry Membership MembershipLog Message OperatorParams Outcome Position Raft RaftAdapter
        RaftConfig RaftDisk RaftNode RaftParams RaftReplica RaftView RaftWorkload ReadBy Request Snapshot Term Timer
        Write }
    seedstorm::protocol::raft::check { All AllOf AllOfAdapter ChangesDone CommittedDurable ConsistentView
        ElectedByQuorum ElectionSafety ExactlyOnce FreshReads LeaderAppendOnly LeaderCompleteness Linearizable
        LogMatching MonotoneTerms OneChangeAtATime OneVotePerTerm ReplicasEqual SessionOrder SnapshotFaithful
        StateMachineSafety }
    seedstorm::protocol::replicated { AnswerOf Clients CommandKind DrawOp Extent InFlightCommands OpOf Replica
        Replicated Reply RequestStatus Service ServiceRequest SessionStatus StateMachine }
    seedstorm::protocol::replicated::check { Agreement Applied AppliedLog ExactlyOnce Itself Linearizable LogOrder Model
        ModelAnswer ModelOp ReplicasEqual }
    seedstorm::protocol::ring { Answer Counters Disk Dot Entries Entry Fact Load LoadParams Member Message Op Part Place
        Placement PlacementKind Reply Ring RingConfig RingParams Timer Version Versions View Write place }
    seedstorm::protocol::ring::check { All CountersExact EnoughCopies FreshReads WritesKept }
    seedstorm::protocol::service { Alarm AlarmParams Arrivals Balance BurnParams Burst CusumParams EjectionParams Fact
        LayerParams Message Metrics Order Report Server Service ServiceConfig ServiceParams ThresholdParams Timer
        Verdict Waiting Why }
    seedstorm::protocol::service::check { All AtMostOnce Ejections NoLateWork Recovers RetryBudget }
    seedstorm::protocol::three_phase { ThreePhase }
    seedstorm::protocol::two_phase { TwoPhase TwoPhaseParams }
    seedstorm::report { TextFormat }
    seedstorm::report::campaign::kill_matrix { text }
    seedstorm::report::campaign::shrink { text }
    seedstorm::report::chart { Axis Body Chart ChartError Format Heat Point PublishedValue Scale Series Shade Unit
        narrow_svg png svg }
    seedstorm::report::files { JsonLines REPRODUCER_SUFFIX TraceFormat TraceWriter history_format is_same_file
        save_history save_without_overwriting unused_path }
    seedstorm::report::history::diagram { HistoryDiagram }
    seedstorm::report::history::explanation { other_states_text shorten_middle subset_text text valid_until }
    seedstorm::report::history::text { EventCounts ExplanationRecord HistoryDocument HistoryReport OperationRecord
        PossibleStateRecord UnknownReason explanation text }
    seedstorm::report::history::transactions { AnomalyRecord TransactionRecord TransactionsDocument TransactionsReport
        text }
    seedstorm::report::history::workload { WorkloadDocument WorkloadReport text }
    seedstorm::report::listing { Listing ListingPart NamedItem Param ProtocolEntry names_text text }
    seedstorm::report::perfetto { Perfetto }
    seedstorm::report::run::excerpt { Excerpt ExcerptLine ExcerptRecorder text }
    seedstorm::report::run::json { ErrorDetails ErrorDocument FileLocation RunDocument text }
    seedstorm::report::run::nodes { text }
    seedstorm::report::run::page { Page Recorder }
    seedstorm::report::run::replay_diff { ReplayDiff heading text }
    seedstorm::report::run::setup { RunSetup drawn_settings text }
    seedstorm::report::run::summary { notes text }
    seedstorm::report::run::verdict { RunVerdict property_description run_verdict text }
    seedstorm::report::shiviz { ShiViz }
    seedstorm::report::sweep::charts { DrawnChart TheoryComparison chart_specs figure_words }
    seedstorm::report::sweep::figures { figure interval known_value significant value }
    seedstorm::report::sweep::page { RenderedChart agreement_text html }
    seedstorm::report::sweep::text { SweepDocument comparison document text }
    seedstorm::report::terminal { TextFormat TextStyle clipped count plural share short_duration unknown_note visible
        visible_json wrapped }
    seedstorm::rng { Digest RandomSource Ratio RngKey Seed Seeds Stream content_hash scale }
    seedstorm::runner { BUILT_IN FirstDifference KERNEL_PROPERTIES NodeDump NodeSnapshot ProtocolRunner RunOptions
        RunResult Runner SimOf StateObserver fail panic_text prepare runner_for runner_named sim }
    seedstorm::runner::remote { Done NodeState RunMessage RunRequest }
    seedstorm::scenario { Document Expect FORMAT GroupSize LoadedReproducer Nodes ProtocolCheck ProtocolNames
        ProtocolSchema REVISION Reproducer Scenario ScenarioError open_settings parse_settings schema shared_policy
        split_workload unreadable_error }
    seedstorm::scenario::setting { all_paths get set without_indices }
    seedstorm::shrink { Element NoListener RequiredPart ShrinkBudget ShrinkError ShrinkListener ShrunkScenario Size
        shrink text }
    seedstorm::sim { Availability ChooseCore Configs Counters Course ENDLESS Ending Failure FailureKind Liveness
        MessageKindStats MessageStats Outcome PANIC PropertyCounts ProtocolHooks Record RecordKind Setup Sim TimeShare
        Tracer Verbatim kind_of }
    seedstorm::sim::config { Capacity ClockConfig Cloud DiskConfig EventBudget LinkConfig LossOn NetworkConfig
        NodeConfig Outside WorldConfig }
    seedstorm::sweep { Design Header Results SweepOverrides is_sweep schema_of_sweeps }
    seedstorm::sweep::axis { Axis Point Unit }
    seedstorm::sweep::baseline { Comparison HOW_TO_RENEW Regression StaleBaseline Tolerance check compare }
    seedstorm::sweep::cell { Cell Figure TAIL_LENGTH tail_share }
    seedstorm::sweep::chart_spec { ChartSpec Kind Published Side }
    seedstorm::sweep::course { COURSE_FIGURES CellCourse FAULTS RunCourse SlotValue }
    seedstorm::sweep::design { Design SweepOverrides is_sweep is_violation schema_of_sweeps }
    seedstorm::sweep::engine { SweepError SweepJob SweepListener SweepOutcome measure_run run verify_cells }
    seedstorm::sweep::journal { CELLS ExistingResults FinishedCell Journal JournalError Line append }
    seedstorm::sweep::metrics { KnownMetrics }
    seedstorm::sweep::precision { PrecisionTarget Width next_check }
    seedstorm::sweep::results { Header Results merge_metrics }
    seedstorm::sweep::sample { Metric Observation Sample Unit VIOLATIONS Wanted measures }
    seedstorm::sweep::theory { THEORIES Theory theory }
    seedstorm::time { MonotonicTime Span SpanError Time WallTime }
    seedstorm::workload { ClientPlacement ClientPolicy LIVENESS_OPS Load NoClients NoParams Outcome Scripted Workload }
}

members! {
    distribution::Distribution { |Constant |Uniform |Exponential |Normal |LogNormal |Pareto |Bimodal |ParetoExponential
        ZERO is_zero lower sample scaled upper }
    fault::AfterFact { .fact .plus .nth }
    fault::Budgets { .availability .durability }
    fault::DrawOverride { .node .life .nth .value }
    fault::DrawValue { |Number |Duration bits }
    fault::Fault { |Crash |Kill |Power |Wipe |Damage |Pause |Slow |Partition |Clog |Loss |Delay |Duplicate |SyncFail
        |DiskFull |Drift |Jump |Start |Retire |Upgrade is_deferred kind links links_mut }
    fault::FaultEntry { .id .at .after .lasts .kind .who }
    fault::FaultKind { |Crash |Kill |Power |Wipe |Damage |Pause |Slow |Partition |Clog |Loss |Delay |Duplicate |SyncFail
        |DiskFull |Drift |Jump |Start |Retire |Upgrade ALL about name }
    fault::FaultPlan { .seeds .noise .budgets .clients .timeline .messages .draws .omit .reseed entry_rng without_faults
        }
    fault::FixedFate { |Drop |Deliver |Twice }
    fault::LinkEnd { |Node |Client }
    fault::MessageOverride { .from .to .kind .nth .sent_at .fate }
    fault::Noise { |Scenario |Calm }
    fault::Reseed { .at .seed }
    fault::StrikePoint { |Between |Inside |After }
    fault::Target { |Any |Nodes |Majority |All |Share |Group |Zone |Role |Fact is_late_bound node }
    fault::Unsynced { |None |Prefix |All |Independent }
    fault::coverage::FaultCounts { .kind .configured .planned .attempted .took_effect .suppressed .overlapped }
    fault::coverage::FaultCoverage { add counts_mut }
    fault::draw::Names<'static> { .roles .facts .messages check_faults check_message check_plan }
    fault::draw::Placement { |Drawn |CoLocated |Remote }
    fault::draw::PlanContext<'static> { .layout .zones .horizon .clients .placement .tolerated_losses .leader }
    fault::draw::PlanError { .path .message }
    fault::draw::Targets<'static> { bind new }
    fault::links::Cut { .from .to }
    fault::links::Links { .shape .cut .flaps }
    fault::links::Shape { |Isolate |Halves |Minority |Bridge |Ring |Link |OneWay |Flapping |All PARTITIONS cuts }
    fault::spec::Budget { .availability .durability }
    fault::spec::ClogSpec { .every .per .who .aimed .lasts .shapes .flaps }
    fault::spec::CrashSpec { .every .per .who .aimed .down .unsynced .strike }
    fault::spec::DamageSpec { .every .per .who .aimed .down .unsynced .what }
    fault::spec::DelaySpec { .every .per .who .aimed .lasts .shapes .flaps .by }
    fault::spec::Direction { |Forward |Backward |Either }
    fault::spec::DiskFullSpec { .every .per .who .aimed .lasts .down }
    fault::spec::DriftSpec { .every .per .who .aimed .lasts .ppm }
    fault::spec::DuplicateSpec { .every .per .who .aimed .lasts .shapes .flaps .odds }
    fault::spec::Durability { |Off |Tolerated |Count }
    fault::spec::Faults { .swarm .budget .crash .kill .power .wipe .damage .pause .slow .partition .clog .loss .delay
        .duplicate .sync_fail .disk_full .drift .jump .start .retire .upgrade .timeline .messages .draws .omit .noise
        .seeds check includes }
    fault::spec::JumpSpec { .every .per .who .aimed .by .direction }
    fault::spec::KillSpec { .every .per .who .aimed .down .strike }
    fault::spec::LossSpec { .every .per .who .aimed .lasts .shapes .flaps .odds }
    fault::spec::PartitionSpec { .every .per .who .aimed .lasts .shapes .flaps }
    fault::spec::PauseSpec { .every .per .who .aimed .lasts .strike }
    fault::spec::Per { |Cluster |Node }
    fault::spec::PowerSpec { .every .who .down .unsynced }
    fault::spec::RetireSpec { .every .who .at_most }
    fault::spec::SeedOverrides { .plan .network .node .workload over }
    fault::spec::SlowSpec { .every .per .who .aimed .lasts .by }
    fault::spec::StartSpec { .every .who .at_most }
    fault::spec::StrikeSpec { |Between |Inside |Either }
    fault::spec::SyncFailSpec { .every .per .who .aimed .down }
    fault::spec::UpgradeSpec { .every .who .at_most .down .params }
    fault::spec::WipeSpec { .every .per .who .aimed .down }
    history::Event { .line .process .kind .f .key .value .error .time }
    history::Events<Empty> { format }
    history::Format { |Edn |Log |Text |Plume |Maps |Jsonl }
    history::HistoryOp { .f .key .value .refused .is_operator new with_key }
    history::Kind { |Invoke |Ok |Fail |Info ALL name }
    history::ReadError { .line .column .message }
    history::Value { |Nil |Bool |Int |Text |Keyword |List |Map is_client map number }
    history::checker::Anomaly { .name .about .sentences .edges .who }
    history::checker::CheckResult { .verdict .key .calls .keys .cost .initial }
    history::checker::Consistency { |Causal |Sequential ALL }
    history::checker::FailMeaning { |NotHappened |Marked |Observed }
    history::checker::HistoryModel { |Objects |Lists |Registers |Workload of }
    history::checker::Level { |ReadCommitted |SnapshotIsolation |Serializable |StrictSerializable ALL forbids }
    history::checker::ListAppendResult { .anomalies .is_whole .keys .appends .reads }
    history::checker::LocalAnomaly { |FutureRead |Internal |GarbageRead |DuplicateElements |IncompatibleOrder about name
        }
    history::checker::ObjectModel { |Register |Text |Registers |Mutex |Set |Queue |Counter ALL functions of }
    history::checker::Operation { .line .end .process .f .key .input .output .is_refused .has_failed .invoked .times
        .returned }
    history::checker::Shape { .has_keys_in_values .is_same_if_plain }
    history::checker::Table { parse translate }
    history::checker::Workload { |Bank |TotalQueue |UniqueIds |SetFull |Monotonic |LongFork |FencedLock ALL check
        functions judged_by of promise }
    history::explain::Explanation { .culprit .line .is_first .calls .possible .is_all .smallest .is_smallest }
    history::explain::Possible { .state .order }
    history::explain::Step { .place .state }
    history::linearizability::Call<u8> { .op .invoked .returned }
    history::linearizability::Counterexample { .call .orders }
    history::linearizability::Limits<'static> { .steps .bytes .stop }
    history::linearizability::SearchStats { .steps .configurations .bytes }
    history::linearizability::Verdict { |Linearizable |Illegal |Unknown }
    history::linearizability::models::CounterOp { |Add |Read }
    history::linearizability::models::Micro<u8, u8> { |Read |Write |Add |Take }
    history::linearizability::models::MutexOp { |Acquire |Release }
    history::linearizability::models::QueueOp<u8> { |Enqueue |Dequeue |DequeueUnknown }
    history::linearizability::models::Register<u8> { .initial }
    history::linearizability::models::RegisterOp<u8> { |Read |Write |Cas |CasFailed |CasUnknown }
    history::linearizability::models::Registers<u8, u8> { .initial .missing }
    history::linearizability::models::SetOp<u8> { |Add |Remove |Read }
    history::linearizability::models::TextOp { |Get |Put |Append |Cas |CasFailed |CasUnknown }
    history::operations::Answer { |Ok |Fail |Info }
    history::operations::History<u8, u8> { .operations .moments close count invoke }
    history::operations::Moment { |Invoked |Returned }
    history::operations::Operation<u8, u8> { .id .process .op .invoked .returned .reply }
    history::serializability::Analysis { .findings .is_whole }
    history::serializability::Anomaly { |G0 |G1a |G1b |G1c |GSingle |GNonadjacent |G2Item about name }
    history::serializability::AnomalyWitness { .anomaly .edges .is_shortest }
    history::serializability::Dependency { |Ww |Wr |Rw |Rt }
    history::serializability::Edge { .from .to .places .dependency .object .before .after }
    history::serializability::Transaction<u8, u8> { .name .status .reads .writes }
    history::serializability::TxnStatus { |Committed |Aborted |Unknown }
    history::serializability::VersionOrder<u8> { .known .later }
    ids::ClientId { .0 index }
    ids::Endpoint { |Node |Client node word }
    ids::NodeId { .0 from_one_based index one_based }
    ids::NodeSet { contains insert is_empty last len new range remove without }
    ids::OpId { .client .n }
    ids::Voters { MAX NONE and contains has_majority insert is_empty len majority minority or remove without }
    json::Error { .path .message }
    process::ClusterLayout { group_of groups is_empty is_spare len named new single }
    process::Damage { |Unreadable |Bit |Block |Misplaced ALL finding }
    process::Effect<Node> { |Send |Arm |Disarm |Persist |Write |WriteUnforced |Reply |Invoke |Return |Fact |Refuse }
    process::ElidedList<'static, u8> { .0 }
    process::Encoded<u8> { .value new }
    process::Foreign<u8> { .0 }
    process::Group { .name .members .spares .is_named }
    process::Io<'static, Node> { arm arm_within broadcast choose config disarm fact invoke jitter layout majority me new
        now persist reply returned send true_time wall write write_unforced }
    process::NodeStatus { .role .epoch .progress }
    process::Outbox<Node> { .effects .last_write .rng }
    process::Shared<u8> { content_hash }
    process::SingleValueDisk<u8> { .0 }
    process::TurnRng { .key .node_and_boot .instant .in_turn .since_boot .fixed }
    process::WriteId { .0 }
    process::turn::Input<Node> { |Message |Timer |Request |Synced |Reconnected }
    property::ClusterView<'static, Node> { count disk get new }
    property::Convergence { |Done |Waiting }
    property::Evaluation { |Skip |Held |Unknown |Broken }
    property::EventContext { .now .node .life }
    property::Evidence { .kind .nodes .values new node text }
    property::NodeView<'static, Node> { .node .state .disk .mid_turn }
    property::Phase { |Safety |Liveness |Over }
    property::PropertyInfo { .name .about .needs .after .optional }
    property::PropertyResults { .violation enable evaluations is_enabled new record set_now unknown }
    property::Violation { .property .at .evidence }
    property::WorldEvent { |Crash |Boot |Refused |Pause |Resume |Retire |Cut |Mend |Phase |Invoke |Return }
    property::measure::Measure { .name .about .reading .more_is_better larger_is_better new }
    property::measure::Quantile<u8> { |Is |Above }
    property::measure::Reading { |Times |Waits |Counts |Share |TimeShare |Rate |TimeEach |CountEach }
    property::measure::Summary<u8> { .count .mean .min .p50 .p90 .p99 .max }
    property::measure::TimeWhile { set share }
    property::measure::WaitSummary { .count .open .mean .min .p50 .p90 .p99 .max }
    property::measure::Waits { .ended .open summary }
    property::series::Series { .name .about .unit .slot .values SLOTS slot }
    property::series::SeriesUnit { |Rate |Number |Time |Period }
    protocol::BugInfo { .name .about .breaks .reached .source new }
    protocol::HealedTiming { .delay .sync .service .drift_ppm .timeout .backoff .run_for .clients .requests }
    protocol::ParamError { .field .message }
    protocol::ProtocolInfo { .name .about .groups .bugs .roles .facts .messages .sometimes .progress_facts .leader_role
        .elected_fact .committed_fact .operation_fact .clients_are_nodes }
    protocol::Schemas { .params .workload }
    protocol::Setup<'static, u8> { .params .bug .layout }
    protocol::convergence_bound::ConvergencePace { .window .blocked_for .wasted_attempts .heartbeat .batch .resend_delay
        }
    protocol::convergence_bound::Elections { .timeout .nodes .asks_first bound }
    protocol::kv::Answer { |Value |Done |Length |Swapped |Differs }
    protocol::kv::Key { .0 }
    protocol::kv::Kind { |Kv }
    protocol::kv::Kv { draw history_op_of parse_op total_frequency }
    protocol::kv::KvParams { .kind .keys .reads .writes .appends .cas .value_bytes .operator }
    protocol::kv::Op { |Get |Put |Append |Cas is_read key step }
    protocol::kv::Store { get }
    protocol::kv::Value { text }
    protocol::replicated::CommandKind<'static, u8> { |Nothing |Operation |Other id }
    protocol::replicated::Extent { |Applied |Log }
    protocol::replicated::InFlightCommands { track }
    protocol::replicated::Replicated<protocol::kv::Store> { apply machine record_command session_status }
    protocol::replicated::Reply<u8> { |Answer |Redirect |Busy |Refused outcome }
    protocol::replicated::RequestStatus<u8> { |New |InFlight |Completed |Superseded }
    protocol::replicated::SessionStatus<u8> { |Never |Last |Past }
    protocol::replicated::check::Applied<'static, u8> { .index .now .by }
    protocol::replicated::check::AppliedLog { is_complete }
    rng::Digest { record }
    rng::Ratio { ALWAYS NEVER as_fraction hit is_never new or part_of scaled }
    rng::RngKey { bits fold_in fold_in4 fold_in_str new stream }
    rng::Seed { .0 }
    rng::Seeds { .plan .network .node .workload derive }
    runner::FirstDifference { .event .at .happened }
    runner::NodeDump { .node .condition .life .clock .timers .memory .disk }
    runner::NodeSnapshot<'static> { .at .node .events .status .memory .disk }
    runner::ProtocolRunner<Raft> { NEW }
    runner::RunOptions<'static> { .until .nodes .tracer .observer .traffic .fates .history .print_panics .stop }
    runner::RunResult { .outcome .nodes .fates .history .interrupted of_lost_process }
    runner::remote::RunMessage { |Record |State |Done |Invalid receive }
    runner::remote::RunRequest { new prints seed }
    scenario::Document { add_place check file inject_bug load parse protocol resolve resolve_checked seeds value }
    scenario::Expect { |Holds |Violates }
    scenario::GroupSize { .members .spare }
    scenario::LoadedReproducer { .reproducer .notes }
    scenario::Nodes { |Count |Groups layout total }
    scenario::ProtocolNames<'static> { .protocol .groups .bugs .properties }
    scenario::ProtocolSchema<'static> { .name .about .params .workload .bugs .properties }
    scenario::Reproducer { .seedstorm .version .revision .seed .scenario .plan .verdict .digest .events load parse
        remove_unknown save }
    scenario::Scenario { .seedstorm .about .protocol .nodes .params .params_of .network .disk .clock .node .workload
        .faults .run_for .settle .settle_delay .outside .expect .checks .sometimes .never .max_seeds .broke_in .bug
        .budget check_faults optional_properties plan_context settle_delay validate warning world }
    scenario::ScenarioError { .file .place .path .message under }
    sim::Availability { .served_time .outages .due .load .deadline .in_time .ok .fail .info .latency .service_time
        .longest_gap }
    sim::Configs<()> { MAX add_own new shared }
    sim::Counters { .sent .delivered .lost .cut .doubled .held .dropped .timers .syncs .forced .boots .crashes .refused
        }
    sim::Course { .ended .answers .unanswered .led .faults .series }
    sim::Ending { |Completed |Safety |Liveness |OutOfEvents |Panicked }
    sim::Failure { .property .kind .at .evidence is_same }
    sim::FailureKind { |Panic |Safety |Liveness |Endless }
    sim::Liveness { |NotAsked |NotReached |Excused |Converged |Failed }
    sim::MessageKindStats { .kind .sent .per_hundred_operations }
    sim::MessageStats { .kinds .operations .forced_per_hundred_operations .per_node_second }
    sim::Outcome { .ending .violation .liveness .digest .events .ended_at .empty .properties .ledger .counters .measures
        .operations .traffic .facts .clients .course .plan .unmatched .undrawn .unasked failure is_endless }
    sim::PropertyCounts { .info .evaluated .unknown }
    sim::ProtocolHooks<Node> { .core .leader .progress_facts .elected_fact .committed_fact .operation_fact .voters
        .stability_window .clients_are_nodes }
    sim::Record { .at .what .on .peer .detail .message }
    sim::RecordKind { |Deliver |Timer |Request |Synced |Boot |Send |Lost |Cut |Held |Twice |Dropped |Arm |Disarm
        |Persist |Write |Reply |Fact |Refuse |Invoke |Return |Fault |Idle |End |Crash |Phase |Flap |Reconnect }
    sim::Setup<Node> { .layout .configs .world .plan .clients .hooks }
    sim::Sim<Node, Checks, Workload> { condition configure count_messages digest disk enable_properties events fates
        forbid_facts history history_events inject leader life new node nodes now outcome panicked pending phase
        record_fates run run_until step step_until timers touched trace_to violation }
    sim::TimeShare { .part .whole }
    sim::Verbatim<'static> { .0 }
    sim::config::Capacity { |Messages |Bytes is_zero time_for }
    sim::config::ClockConfig { .drift_ppm .offset }
    sim::config::Cloud { |Azure latency }
    sim::config::DiskConfig { .sync .write_back }
    sim::config::EventBudget { .events .per_instant MAX }
    sim::config::LinkConfig { .from .to .latency .loss .duplicate .capacity .fifo }
    sim::config::LossOn { |All |Nodes |Clients }
    sim::config::NetworkConfig { .latency .extra_latency .loss .loss_on .duplicate .fifo .capacity .zones .regions
        .zone_latency .links latency_between }
    sim::config::NodeConfig { .service .inbox }
    sim::config::Outside { |Silent |AsIs }
    sim::config::WorldConfig { .network .disk .clock .node .run_for .settle .settle_delay .outside .budget }
    time::MonotonicTime { .0 since }
    time::Span { .0 MAX ZERO as_secs logarithmic_share ms ns secs times us }
    time::Time { .0 MAX ZERO since }
    time::WallTime { .0 }
    workload::ClientPlacement { |Drawn |Beside |Apart }
    workload::ClientPolicy { .clients .ops .every .load .deadline .timeout .attempts .backoff .backoff_max .stands
        .script requests_within }
    workload::Load { |Open |Closed }
    workload::Outcome { |Ok |Refused |Redirect |Busy }
    workload::Scripted { .at .client .op .to }
}
