/**
 * The settings of an SQL session, which SET and SHOW address.
 *
 * Policies, views and SECURITY DEFINER functions decide by settings, so they must not see what a browser has set. From a browser's
 * first change on, its session therefore has a second set of values, which only stored code changes.
 */
import type { Account } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import { commonSettingsOf, type CommonSettings } from './common-settings.ts';
import {
  changeableSetting,
  reportedSettings,
  settingDefinitions,
  settingValue,
  type SettingDefinition,
} from './setting-definitions.ts';

const changedMax = 1_000;

/** The settings that last for one transaction, and otherwise follow the setting with the prefix `default_`. */
const isOfTransaction = (key: string): boolean =>
  key === 'transaction_isolation' ||
  key === 'transaction_read_only' ||
  key === 'transaction_deferrable';

/** The changed values, by name in lower case. A change replaces the object, so that old states can be restored. */
export interface SettingValues {
  readonly session: ReadonlyMap<string, string>;
  /** These end with the transaction. */
  readonly local: ReadonlyMap<string, string>;
  /** The approximate size in memory. */
  readonly bytes: number;
  /** Computed at first use. */
  common: CommonSettings | undefined;
  /** The values without those that a browser has set. Undefined if there are none of those. */
  readonly trusted: SettingValues | undefined;
}

function valuesOf(
  session: SettingValues['session'],
  local: SettingValues['local'],
  trusted?: SettingValues,
): SettingValues {
  let bytes = trusted?.bytes ?? 0;
  for (const values of [session, local])
    for (const [key, value] of values) bytes += 100 + 2 * (key.length + value.length);
  return { session, local, bytes, common: undefined, trusted };
}

/** Makes a change both to the values and to the trusted ones. `other` is the same set of another state. */
function inBoth(
  values: SettingValues,
  other: SettingValues,
  change: (
    own: SettingValues,
    other: SettingValues,
  ) => [SettingValues['session'], SettingValues['local']],
): SettingValues {
  const trusted =
    (values.trusted ?? other.trusted) &&
    valuesOf(...change(values.trusted ?? values, other.trusted ?? other));
  return valuesOf(...change(values, other), trusted);
}

/** The user's own settings that a session has ever set. As in PostgreSQL, they go on to exist with an empty value, even after a rollback. */
interface CustomNames {
  readonly all: ReadonlySet<string>;
  readonly trusted: ReadonlySet<string>;
}

/** Unlike values, names cannot be removed, so the oldest one makes room. */
function withName(names: ReadonlySet<string>, key: string): ReadonlySet<string> {
  return names.has(key) ? names : new Set([...[...names].slice(1 - changedMax), detached(key)]);
}

/** Copies a text, because a substring would keep all of the original in memory. */
const detached = (text: string): string => ` ${text}`.slice(1);

export interface SettingsMark {
  readonly values: SettingValues;
  readonly customNames: CustomNames;
}

const noNames: CustomNames = { all: new Set(), trusted: new Set() };
const none: ReadonlyMap<string, string> = new Map();

export interface ListedSetting extends SettingDefinition {
  readonly value: string;
  readonly resetValue: string;
}

/** The owner of the settings that concern permissions. */
export interface SettingsGuard {
  readonly loginName: string;
  /** The setting `is_superuser`, which follows the role that the session has set. */
  readonly actsAsSuperuser: boolean;
  /** The settings that a client cannot choose. */
  readonly fixed: Iterable<readonly [string, string]>;
  /** Whether a change would be that of a browser, and not of stored code. */
  readonly isBrowserActing: boolean;
  /** Throws unless the session may give a setting a value. */
  check(key: string, value: string, settings: SqlSettings): void;
  /** Called after every change. */
  follow(settings: SqlSettings): void;
}

const isAboutRole = (key: string): boolean => key === 'role' || key === 'session_authorization';

/** A session has only one role and one transaction, regardless of who has set them. */
const isAboutSession = (key: string): boolean =>
  isAboutRole(key) || isOfTransaction(key.replace(/^default_/, ''));

export class SqlSettings {
  #values = valuesOf(none, none);
  readonly #memory: Account;
  readonly #guard: SettingsGuard;
  #chargedBytes = 0;
  /** The values to which RESET returns. */
  readonly #startup: SettingValues;
  #committed = this.#values;
  #customNames = noNames;
  /** The number of running policies, SECURITY DEFINER functions and calls of views. */
  #hidingDepth = 0;
  #lastReported: SettingValues | undefined;
  readonly #reportedValues = new Map<string, string>();

  /** Whether the cluster is read-only. Clients with several hosts choose by this. */
  isStandby = (): boolean => false;

  /**
   * @param defaults Those of the database and the role.
   * @param requested Those that the client has sent.
   */
  constructor(
    defaults: Iterable<readonly [string, string]>,
    requested: Iterable<readonly [string, string]>,
    memory: Account,
    guard: SettingsGuard,
  ) {
    const fixed = [...guard.fixed, ['session_authorization', guard.loginName] as const];
    this.#guard = guard;
    this.#memory = memory;
    this.#values = this.#startup = valuesOf(new Map(fixed), none);
    for (const [name, value] of defaults) this.#set(name, value, false, false);
    for (const [name, value] of requested) this.set(name, value, false);
    this.#startup = inBoth(this.#values, this.#values, ({ session }) => [
      new Map([...session, ...fixed]),
      none,
    ]);
    this.restore((this.#committed = this.#startup));
  }

  /** Hides what a browser has set, until the returned function is called. */
  hideBrowserValues(): () => void {
    this.#hidingDepth++;
    return () => void this.#hidingDepth--;
  }

  #visible(values: SettingValues = this.#values): SettingValues {
    return this.#hidingDepth === 0 ? values : (values.trusted ?? values);
  }

  get values(): SettingValues {
    return this.#values;
  }

  /** Whether a setting differs from the start of the session, apart from the changes of the open transaction. */
  get hasCommittedChanges(): boolean {
    const { session } = this.#committed;
    if (session === this.#startup.session) return false;
    return [...session].some(
      ([key, value]) =>
        value !== (this.#startup.session.get(key) ?? settingDefinitions.get(key)?.initial ?? ''),
    );
  }

  /** Returns to values that are already in memory, which cannot fail. */
  restore(values: SettingValues): void {
    const bytes = values.bytes + (values === this.#committed ? 0 : this.#committed.bytes);
    this.#memory.release(this.#chargedBytes - bytes);
    this.#chargedBytes = bytes;
    this.#values = values;
    this.#guard.follow(this);
  }

  /** Returns the function that undoes all later changes, as if they had never been made. A rollback uses `restore` instead. */
  mark(): SettingsMark {
    return { values: this.#values, customNames: this.#customNames };
  }

  rollBackTo({ values, customNames }: SettingsMark): void {
    this.#customNames = customNames;
    if (this.#values !== values) this.restore(values);
  }

  /** The values for `adopt`, of which a later one replaces an earlier one. It trusts them all. */
  export(): [name: string, value: string][] {
    const { session, local } = this.#values;
    const ended = [...this.#customNames.all].filter((key) => !session.has(key) && !local.has(key));
    return [...ended.map((key): [string, string] => [key, '']), ...session, ...local];
  }

  /** Takes over the values of a session on another node, which has checked them. */
  adopt(values: Iterable<readonly [string, string]>): void {
    this.restore((this.#committed = valuesOf(new Map(values), none)));
  }

  get common(): CommonSettings {
    return (this.#visible().common ??= commonSettingsOf(
      this.#valueOf.bind(this),
      this.#trustedValueOf.bind(this),
    ));
  }

  #trustedValueOf(key: string): string | undefined {
    const showAgain = this.hideBrowserValues();
    const value = this.#valueOf(key);
    showAgain();
    return value;
  }

  get(name: string): string | undefined {
    return this.#valueOf(settingDefinitions.has(name) ? name : name.toLowerCase());
  }

  #valueOf(key: string): string | undefined {
    const { local, session } = this.#visible();
    const value = local.get(key) ?? session.get(key);
    if (value !== undefined) return value;
    if (this.#customNames[this.#hidingDepth === 0 ? 'all' : 'trusted'].has(key)) return '';
    if (key === 'is_superuser') return this.#guard.actsAsSuperuser ? 'on' : 'off';
    if (key === 'server_version') return `${this.#valueOf('themis.server_version')}.0`;
    if (key === 'server_version_num') return `${this.#valueOf('themis.server_version')}0000`;
    if (key === 'in_hot_standby' && this.isStandby()) return 'on';
    const fallback = transactionDefaults.get(key);
    return fallback === undefined ? settingDefinitions.get(key)?.initial : this.#valueOf(fallback);
  }

  /** The settings that AND CHAIN passes on to the next transaction. */
  transactionModes(): [name: string, value: string][] {
    return [...transactionDefaults.keys()].map((name) => [name, this.get(name)!]);
  }

  /** The spelling of a name in the result of SHOW. */
  nameOf(name: string): string {
    return settingDefinitions.get(name.toLowerCase())?.name ?? name;
  }

  /** All settings except the user's own, ordered by name. */
  all(): ListedSetting[] {
    return [...settingDefinitions]
      .filter(([, { category }]) => category !== 'Unlisted')
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, definition]) => ({
        ...definition,
        value: this.get(key)!,
        resetValue: this.#visible(this.#startup).session.get(key) ?? definition.initial,
      }));
  }

  /** The values that differ from the built-in defaults, including the user's own, but not the role and the modes of transactions. */
  changed(): Record<string, string> {
    const { session, local } = this.#visible();
    const current = new Map([...session, ...local]);
    return Object.fromEntries(
      [...current].filter(
        ([key, value]) => value !== settingDefinitions.get(key)?.initial && !isAboutSession(key),
      ),
    );
  }

  /** Without a value, restores the one with which the session started. */
  set(name: string, text: string | undefined, isLocal: boolean): void {
    const isFromBrowser = this.#guard.isBrowserActing && !isAboutSession(name.toLowerCase());
    if (isFromBrowser && this.#hidingDepth > 0)
      throw sqlError('42501', `cannot set parameter "${name}" within a policy`, {
        hint: 'Set it in a function.',
      });
    this.#set(name, text, isLocal, isFromBrowser);
  }

  #set(name: string, text: string | undefined, isLocal: boolean, isFromBrowser: boolean): void {
    const key = name.toLowerCase();
    const definition = changeableSetting(name);
    const given = text === undefined ? undefined : settingValue(definition, text, this.get(key));
    const valueIn = (startup: SettingValues): string =>
      given ??
      (isOfTransaction(key)
        ? this.get(`default_${key}`)!
        : (startup.session.get(key) ?? definition.initial));
    const value = valueIn(this.#visible(this.#startup));
    this.#guard.check(key, value, this);
    // Some drivers name the usual modes in every BEGIN.
    if (isOfTransaction(key) && value === this.get(key)) return;
    if (key === 'session_authorization') this.#set('role', 'none', isLocal, false);
    const before = this.#values;
    if (before.session.size + before.local.size > changedMax)
      throw sqlError('54000', `a session can have ${changedMax} settings`);
    if (!settingDefinitions.has(key)) {
      const { all, trusted } = this.#customNames;
      this.#customNames = {
        all: withName(all, key),
        trusted: isFromBrowser ? trusted : withName(trusted, key),
      };
    }
    const change: Parameters<typeof inBoth>[2] = (own, startup) => {
      const [session, local] = [new Map(own.session), new Map(own.local)];
      // A new default applies from the next transaction on.
      if (key.startsWith('default_transaction_'))
        for (const [mode, current] of this.transactionModes()) local.set(mode, current);
      local.delete(key);
      const changed = isLocal || isOfTransaction(key) ? local : session;
      changed.set(detached(key), detached(valueIn(startup)));
      return [session, local];
    };
    const values = isFromBrowser
      ? valuesOf(...change(before, this.#startup), before.trusted ?? before)
      : inBoth(before, this.#startup, change);
    const bytes = values.bytes + this.#committed.bytes;
    this.#memory.charge(bytes - this.#chargedBytes, 'settings');
    this.#chargedBytes = bytes;
    this.#values = values;
    this.#guard.follow(this);
  }

  /** Applies the SET clauses of a function. Returns the function that undoes them, and any SET LOCAL of the same names. */
  override(pairs: readonly (readonly [string, string])[]): () => void {
    const before = this.values;
    try {
      for (const [name, value] of pairs) this.#set(name, value, true, false);
    } catch (error) {
      this.restore(before);
      throw error;
    }
    const applied = this.values;
    return () => {
      if (this.values === applied) return this.restore(before);
      this.restore(
        inBoth(this.values, before, (own, earlier) => {
          const local = new Map(own.local);
          for (const key of pairs.map(([name]) => name.toLowerCase()))
            if (local.delete(key) && earlier.local.has(key))
              local.set(key, earlier.local.get(key)!);
          return [own.session, local];
        }),
      );
    };
  }

  /** RESET ALL keeps the role, unlike DISCARD ALL. Both keep the modes of the open transaction. */
  resetAll(keepsRole: boolean): void {
    const kept = (values: SettingValues['local']): [string, string][] =>
      [...values].filter(([key]) => keepsRole && isAboutRole(key));
    const before = this.values;
    const reset = inBoth(before, this.#startup, (own, startup) => [
      new Map([...startup.session, ...kept(own.session)]),
      new Map([...kept(own.local), ...this.transactionModes()]),
    ]);
    if (!this.#guard.isBrowserActing) return this.restore(reset);
    // A browser cannot take back what stored code has set.
    const merged = (part: 'session' | 'local'): SettingValues['local'] =>
      new Map([
        ...[...(before.trusted ?? before)[part]].filter(([key]) => !isAboutSession(key)),
        ...[...reset[part]].filter(([key]) => isAboutSession(key)),
      ]);
    this.restore(
      valuesOf(reset.session, reset.local, valuesOf(merged('session'), merged('local'))),
    );
  }

  /** Keeps or undoes the changes of a transaction. */
  endTransaction(isCommitted: boolean): void {
    if (this.values === this.#committed) return;
    if (isCommitted && this.values.session !== this.#committed.session)
      this.#committed = inBoth(this.values, this.values, ({ session }) => [session, none]);
    this.restore(this.#committed);
  }

  /** Visits the reported settings that have changed since the last call. */
  reportChanges(report: (name: string, value: string) => void): void {
    if (this.values === this.#lastReported) return;
    this.#lastReported = this.values;
    for (const name of reportedSettings) {
      const value = this.get(name)!;
      if (this.#reportedValues.get(name) !== value) report(name, value);
      this.#reportedValues.set(name, value);
    }
  }
}

/** For each mode of a transaction, the setting that has its default. */
const transactionDefaults = new Map(
  [...settingDefinitions.keys()].filter(isOfTransaction).map((key) => [key, `default_${key}`]),
);
