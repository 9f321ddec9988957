// The parts of the API's responses that the console reads, for the JSDoc comments in assets/. To check them:
//
//   cd internal/app/console && npx -p typescript@5 tsc --allowJs --checkJs --noEmit --strict --target es2023 --module esnext types.d.ts assets/main.js

type Child = Node | string | false | null | undefined | Child[];
type Attributes = Record<string, string | number | boolean | null | undefined | ((event: Event) => void)>;
type Query = Record<string, string | number | undefined>;
type Tone = 'good' | 'warn' | 'bad' | 'busy' | 'plain';
type Role = 'viewer' | 'operator' | 'admin';

/** What the router gives a page. The signal is aborted when the user leaves it. */
interface Page { root: HTMLElement; link: string; params: URLSearchParams; signal: AbortSignal; ready(): void }
interface Column<Row> { title: string; cell(row: Row): Child; numeric?: boolean }

interface Caller { name: string; role: Role; tokens: boolean }
interface Counts { total: number; by_state: Record<string, number> }
interface Loss { records: number | null; seconds: number | null; at_least?: boolean; unknown_lanes?: number }
interface Advice { detail?: string; remedy?: string }

interface Overview { at: string; links: Link[]; archives?: Archive[]; config?: Config; cluster?: Cluster }
interface Config { pending?: { key: string }[]; failed?: { faults: string[] } }
interface Cluster { node: string; leader: string; lanes_unassigned: number; members: Member[]; warnings?: string[] }
interface Member {
  id: string; state: string; leader: boolean; voter: boolean; address: string; version: string; lanes: number;
  bytes_per_second: number | null; heard_seconds: number | null; conflict?: string[];
}
interface Sample { at: string; records_per_second: number; bytes_per_second: number; lag_records: number | null; lag_seconds: number | null }
interface Link extends Advice {
  name: string; source: string; target: string; state: string; reason?: string; since?: string; staging?: boolean;
  safe_to_fail_over: { transactions?: Cut; answer: string; because: string[] | null; source_down?: { last_seen?: string; records: number | null } };
  rpo: Loss; lanes: Counts; groups: Counts; groups_unread?: string; alarms: { warning: number; critical: number };
  causes?: Cause[]; pauses?: { topic: string; by: string; reason: string; failed_over?: boolean }[]; target_brokers?: string[];
  losses?: { run: string; records: number | null; offsets_at_least: number; detail: string; at: string }[];
  offsets?: Record<'equal' | 'equal_from' | 'shifted' | 'acknowledged' | 'pending', number>;
  drill?: { id: string; at: string; result: string };
  verification?: Verification;
  traffic: Sample[]; worst_lanes: Lane[];
}
interface Archive {
  name: string; source: string; url: string; directory?: string; state: string; causes?: Cause[]; notes?: string[];
  transactions?: { whole: boolean; not_whole?: string; cut_at?: string };
  committed_at?: string; complete_at?: string; restorable_from?: string; keep_for_seconds?: number; expiry_error?: string;
  partitions: number; behind: number; gaps: number; bytes: number;
}

interface Cause {
  kind: string; severity: string; summary: string; since?: string; detail?: string; cost?: string; unsafe?: boolean;
  items?: string[]; count?: number; next?: { text?: string; command?: string; action?: Action }[]; runbook?: string;
}
interface Order { kind: string; to?: number; lanes?: { topic: string; partition: number }[]; topics?: string[]; groups?: string[] }
interface Action { label: string; role: Role; needs_offset?: boolean; order: Order }
interface Change { at: string; by: string; link: string; action: string; subject: string; reason: string; result: string }
interface Step {
  subject: string; state: string; does: string; leaves: number; deletes: number; can_undo: boolean; done: boolean;
  refused?: string; error?: string; matching?: boolean;
}
interface Lane extends Advice {
  link: string; topic: string; partition: number; target_topic: string; state: string; reason: string; since: string; node?: string;
  source_offset: number; target_offset: number; source_start_offset: number | null; source_stable_offset: number | null;
  source_end_offset: number | null; target_end_offset: number | null; lag_records: number | null; lag_seconds: number | null;
  lag_at_least?: boolean; copied_records: number; copied_bytes: number; term: number; bottleneck?: Advice & { limit: string }; actions?: Action[];
}
interface Gap { link: string; topic: string; partition: number; from: number; to: number; offsets: number; reason: string; at: string; remedy?: string }
interface Topic extends Advice {
  topic: string; target_topic: string; state: string; partitions: number; target_partitions: number; differs: Counts;
  offsets?: { state: string; detail: string; acknowledged?: { by: string; reason: string } };
  replication?: { state: string; lanes: Counts; lag_records: number | null; lag_seconds: number | null; lag_at_least?: boolean; copied_records: number };
}
interface Difference {
  kind: string; topic: string; name: string; source: string | null; target: string | null; state: string; why: string; remedy: string;
  effect?: string; destroys?: boolean;
}
interface Diff { kinds: { kind: string; condition: string; why: string; remedy: string }[]; differences: Difference[] }
interface Tally { records: number; count: string }
interface ReadOutcome { skips: Tally; repeats: number; cause?: string; remedy?: string }
interface Group extends Advice {
  group: string; target_group: string; state: string; source_state: string; target_state: string; partitions: Counts;
  lag_records: number | null; lag_seconds: number | null; lag_at_least?: boolean; records_again: number | null; age_seconds: number | null;
  alarms?: { kind: string; severity: string; detail: string }[]; waits_for?: string; outcome?: ReadOutcome;
}
interface GroupOffset extends Advice {
  topic: string; partition: number; state: string; translation: string;
  source_offset: number | null; translated_offset: number | null; target_offset: number | null; lag_records: number | null;
  records_again: number | null; outcome?: ReadOutcome;
}

interface Mismatch {
  topic: string; partition: number; kind: string; source_from: number; source_to: number; target_from: number; target_to: number;
  detail: string; found_at: string; acknowledged_by?: string; acknowledged_at?: string; reason?: string;
}
interface Verification {
  at?: string; failed_lanes: number; error?: string; unverified_offsets: number; open_mismatches: number;
  acknowledged_mismatches: number; mismatches?: Mismatch[];
}
interface VerificationRun { state: string; by: string; began: string; records: number; offsets_done: number; offsets_total: number; error?: string }
interface DrillSummary { id: string; at: string; by: string; result: string; seconds: number; rpo: Loss; rto_seconds: number | null }
interface DrillProgress { by: string; check: string; checks_done: number; checks_total: number }
interface DrillCheck { check: string; result: string; detail: string; more_findings?: number; findings?: (Advice & { group?: string; place?: string })[] }
interface Drill {
  id: string; at: string; by: string; result: string; seconds: number; rpo: Loss; checks: DrillCheck[]; left_behind?: string[];
  rto: { seconds: number | null; parts: { part: string; seconds: number | null; how: string }[] | null };
}

type RunKind = 'failover' | 'failback';
interface FailoverOptions { planned?: boolean; topics?: string[]; suspect?: string; transactions?: string; fence?: string; tail?: string; reverse?: string; discards?: string }
/** adjust changes a default that does not fit a plan, and reports whether it did. offerFor shows the fields that only some plans need. */
interface OptionsForm { form: HTMLFormElement; read(): FailoverOptions; adjust?(plan: Plan): boolean; offerFor?(plan: Plan): void }
interface Finding extends Advice { level: string; kind: string; reason?: string; items?: string[]; subjects?: FindingSubject[] }
interface FindingSubject {
  topic?: string; partition?: number; group?: string; principal?: string; config?: string; name?: string; records?: number; offsets?: number;
  range?: { from: number; to: number }; brokers?: { id: number; address?: string; state: string }[];
}
interface FailoverStep { name: string; does: string; can_undo: boolean; state?: string; detail?: string; began?: string; ended?: string }
interface Risk { at_least?: boolean; topic: string; records: number | null; bytes: number | null; seconds: number | null; seconds_at_least?: number; as_of?: string }
interface SourceRange { topic: string; partition: number; from: number; to: number }
interface CopiedRange extends SourceRange { target_topic: string; target_from: number; target_to: number }
interface Cut { summary: string; whole: boolean; held_by?: string }
interface Transactions {
  cut?: Cut;
  summary: string; at_risk?: (CopiedRange & { records: number; transactional: boolean; at_least?: boolean })[];
  partial?: { producer_id: number; epoch: number; exact: boolean; copied: CopiedRange[]; missing: SourceRange[] }[];
}
interface GroupOutcome { group: string; state: string; detail: string; again?: number; skips?: Tally; remedy?: string }
interface Plan {
  link: string; kind: RunKind | 'discard'; at: string; safe: string; options?: FailoverOptions; findings?: Finding[]; causes?: Cause[]; steps: FailoverStep[];
  because: string[] | null; rpo: Risk[] | null; groups?: GroupOutcome[]; moves?: { groups: number }; clients?: string;
  transactions?: Transactions;
}
interface Run { id: string; state: string; by?: string; reason?: string; began: string; ended?: string; plan: Plan; unsealed?: string[] }

/** The part of uPlot that chart.js uses. */
interface Plot {
  cursor: { idx?: number | null };
  setData(data: (number | null)[][]): void; setSize(size: { width: number; height: number }): void; destroy(): void;
}
type PlotClass = new (options: object, data: (number | null)[][], parent: HTMLElement) => Plot;
