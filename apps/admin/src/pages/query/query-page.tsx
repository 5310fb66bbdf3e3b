import { lazy, Suspense, useEffect, useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { isRecord } from '../../lib/columns.ts';
import { factsOf } from '../../i18n/errors.ts';
import { NamespaceMenu } from '../../components/namespace-menu.tsx';
import { useStore } from '../../lib/store.ts';
import { collectionsChanged } from '../../server/collections.ts';
import { currentNamespace, rememberNamespace } from '../../server/namespaces.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { keyLabel, useKeys } from '../../shell/keys.ts';
import { Page } from '../../shell/page.tsx';
import { builderShown } from '../../shell/preferences.ts';
import { useWords } from '../../i18n/language.ts';
import { Builder } from './builder/builder.tsx';
import { editorHandle } from './editor/handle.ts';
import { history, remember } from './stored-queries.ts';
import { ParameterFields } from './parameter-fields.tsx';
import { parametersOf, valuesOf } from './parameters.ts';
import { QueryTabs } from './query-tabs.tsx';
import { ResultView, type ResultTab } from './results/result-view.tsx';
import { runnerOf, type QueryToRun, type Result } from './running.ts';
import { SaveButton } from './save-button.tsx';
import { Side } from './side.tsx';
import { newId, newTab, tabs, withChange, withTab, type QueryTab } from './tabs.ts';
import { useKnowledge } from './use-knowledge.ts';
import { words } from './texts.ts';
import { looksLikeGraphql } from './graphql.ts';
import { RoleField } from './role-field.tsx';
import './query.css';

const AqlEditor = lazy(async () => ({
  default: (await import('./editor/aql-editor.tsx')).AqlEditor,
}));

export function QueryPage(): ReactElement {
  const text = useWords(words);
  const { open, current } = useStore(tabs);
  const tab = open.find(({ id }) => id === current) ?? open[0]!;
  const namespace = useQueryFromUrl();
  const runner = runnerOf(tab.id);
  const result = useStore(runner.result);
  const [view, setView] = useState<ResultTab>('table');
  const hasBuilder = useStore(builderShown);
  const change = (next: Partial<QueryTab>): void =>
    tabs.set((before) => withChange(before, tab.id, next));
  useKnowledge(namespace, tab.text);

  const isGraphql = looksLikeGraphql(tab.text);
  const role = tab.role?.trim() || undefined;
  useEffect(() => runner.followAs({ role, namespace }), [runner, role, namespace]);
  const parameters = parametersOf(tab.text);
  const toRun = (part?: string): QueryToRun => {
    const asked = part ?? tab.text;
    const needed = part === undefined ? parameters : parametersOf(part);
    return { namespace, role, text: asked, params: valuesOf(needed, tab.typed) };
  };
  const run = async (options: { isProfiled?: boolean; part?: string } = {}): Promise<void> => {
    const query = toRun(options.part);
    if (query.text.trim() === '') return;
    editorHandle.current?.settle();
    if (options.isProfiled === true) setView('plan');
    else if (view === 'plan') setView('table');
    const ended = await runner.run(query, { isProfiled: options.isProfiled === true });
    note(tab, namespace, ended);
  };
  const explain = (): void => {
    if (tab.text.trim() === '' || isGraphql) return;
    setView('plan');
    void runner.explain(toRun());
  };
  const toggleLive = (): void => {
    if (view === 'plan') setView('table');
    if (result.isLive === true) runner.stop();
    else if (tab.text.trim() !== '') void runner.follow(toRun());
  };
  useKeys({
    'Ctrl+Enter': () => void run(),
    'Ctrl+Shift+Enter': explain,
    'Ctrl+Alt+Enter': () => void run({ part: editorHandle.current?.selection() || tab.text }),
  });

  const facts = result.state === 'failed' ? factsOf(result.error) : undefined;
  const isRunning = result.state === 'running';
  return (
    <Page
      title={text.title}
      isFixed
      place={<NamespaceMenu namespace={namespace} onChange={showNamespace} />}
      keys={[
        [keyLabel('Ctrl Shift ⏎'), text.explainKey],
        ['Ctrl M', text.leaveKey],
      ]}
    >
      <div className="q">
        <Side namespace={namespace} />
        <div className="work">
          <div className="bar qbar">
            <QueryTabs />
            <div className="grow" />
            <RoleField
              namespace={namespace}
              value={tab.role ?? ''}
              isDisabled={isGraphql}
              onChange={(next) => change({ role: next })}
            />
            <SaveButton tab={tab} />
            <button
              className="btn"
              aria-pressed={hasBuilder}
              onClick={() => builderShown.set(!hasBuilder)}
            >
              {text.builder}
            </button>
            <button className="btn hide-s" disabled={isGraphql} onClick={explain}>
              {text.explain}
            </button>
            <button
              className="btn hide-s"
              disabled={isGraphql}
              title={text.profileHint}
              onClick={() => void run({ isProfiled: true })}
            >
              {text.profile}
            </button>
            <button
              className="btn hide-s"
              disabled={isGraphql && result.isLive !== true}
              title={text.liveHint}
              aria-pressed={result.isLive === true}
              onClick={toggleLive}
            >
              {text.live}
            </button>
            {isRunning ? (
              <button className="btn" onClick={() => runner.stop()}>
                <Icon name="stop" isSmall />
                {text.stop}
              </button>
            ) : (
              <button className="btn main-act" onClick={() => void run()}>
                <Icon name="play" isSmall />
                {text.run}
                <kbd className="hide-s">{keyLabel('Ctrl ⏎')}</kbd>
              </button>
            )}
          </div>
          {hasBuilder && (
            <Builder
              key={tab.id}
              namespace={namespace}
              query={tab.text}
              onChange={(next) => change({ text: next })}
            />
          )}
          <div
            className={`ed ${parameters.length === 0 ? 'alone' : ''}`}
            style={{ height: heightFor(tab.text, parameters.length) }}
          >
            <Suspense fallback={<pre className="code aql-waiting">{tab.text}</pre>}>
              <AqlEditor
                tabId={tab.id}
                text={tab.text}
                label={text.editor}
                placeholder={text.placeholder}
                error={
                  facts?.position && {
                    message: facts.message,
                    offset: facts.position.offset + (result.offset ?? 0),
                    suggestion: facts.suggestion,
                  }
                }
                onChange={(next) => change({ text: next })}
              />
            </Suspense>
            <ParameterFields
              parameters={parameters}
              typed={tab.typed}
              onChange={(typed) => change({ typed })}
            />
          </div>
          <ResultView result={result} view={view} onView={setView} />
        </div>
      </div>
    </Page>
  );
}

/**
 * Returns the editor's initial height in pixels: enough for the query and its parameters, within limits.
 */
function heightFor(text: string, parameters: number): number {
  const lines = Math.min(14, Math.max(6, text.split('\n').length + 1));
  const fields = parameters === 0 ? 0 : 48 + 60 * Math.min(4, parameters);
  return Math.max(20 + 21 * lines, fields);
}

function showNamespace(namespace: string): void {
  go(pathTo(['query'], { namespace }), { replace: true, isSafe: true });
}

/**
 * Opens the query in the `?text=` URL parameter, which other pages and shared links use, and returns the namespace. Only
 * that stays in the URL, so a reload keeps it and does not open the query again.
 */
function useQueryFromUrl(): string {
  const { query } = useAddress();
  const given = query.get('text');
  const namespace = query.get('namespace') ?? currentNamespace.get();
  const typed = query.get('typed');
  useEffect(() => {
    rememberNamespace(namespace);
    showNamespace(namespace);
    if (given === null) return;
    const { open } = tabs.get();
    const same = open.find(({ text }) => text === given);
    tabs.set((before) =>
      same === undefined
        ? withTab(before, newTab(given, { typed: readTyped(typed) }))
        : { ...before, current: same.id },
    );
  }, [query]);
  return namespace;
}

/** Parses bind values from JSON in the URL. The URL is untrusted, so invalid entries are dropped. */
function readTyped(text: string | null): Readonly<Record<string, string>> {
  try {
    const found: unknown = JSON.parse(text ?? '{}');
    const entries = isRecord(found) ? Object.entries(found) : [];
    return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]));
  } catch {
    return {};
  }
}

function note(
  tab: QueryTab,
  namespace: string,
  { state, stats, statements = [], ms, startedAt, rows }: Result,
): void {
  if (state === 'stopped') return;
  const count = state === 'failed' ? undefined : rows.length;
  history.set((before) =>
    remember(before, {
      id: newId(),
      text: tab.text,
      typed: tab.typed,
      namespace,
      at: startedAt,
      rows: count,
      ms,
    }),
  );
  if (
    (stats?.writesExecuted ?? 0) > 0 ||
    statements.some(({ commandTag }) => !commandTag!.startsWith('SELECT'))
  )
    void collectionsChanged(namespace);
}
