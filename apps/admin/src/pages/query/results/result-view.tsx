import { lazy, Suspense, useEffect, useState, type ReactElement } from 'react';
import { Icon } from '../../../theme/icon.tsx';
import { factsOf } from '../../../i18n/errors.ts';
import { ResultGrid } from '../../../components/grid/result-grid.tsx';
import { Select } from '../../../components/inputs.tsx';
import { Segments } from '../../../components/segments.tsx';
import { Empty, Failure, FailureBar, Loading } from '../../../components/states.tsx';
import { useFormat } from '../../../i18n/format.ts';
import { useWords } from '../../../i18n/language.ts';
import { editorHandle } from '../editor/handle.ts';
import { rowsMax, type Result } from '../running.ts';
import { words } from '../texts.ts';
import { Examples } from './examples.tsx';
import { ExportMenu } from './export-menu.tsx';
import { JsonView } from './json-view.tsx';
import { PlanView } from './plan-view.tsx';

export type ResultTab = 'table' | 'json' | 'graph' | 'chart' | 'plan';

const GraphView = lazy(async () => ({ default: (await import('./graph-view.tsx')).GraphView }));
const ChartView = lazy(async () => ({ default: (await import('./chart-view.tsx')).ChartView }));

interface ResultViewProps {
  readonly result: Result;
  readonly view: ResultTab;
  readonly onView: (view: ResultTab) => void;
}

export function ResultView({ result: whole, view, onView }: ResultViewProps): ReactElement {
  const text = useWords(words);
  const { statements = [], state, isRolledBack = false } = whole;
  const [choice, setChoice] = useState<(typeof statements)[number]>();
  const labels = [
    ...statements.map(({ commandTag }) =>
      isRolledBack ? `${commandTag} (${text.rolledBack})` : commandTag,
    ),
    ...(state === 'failed' ? [text.failedStatement] : []),
  ];
  const chosen = statements.findIndex((each) => each === choice);
  const result: Result = chosen < 0 ? whole : { ...whole, ...choice, state: 'done' };
  return (
    <section className="res" aria-label={text.resultAs}>
      <div className="bar">
        <Segments
          label={text.resultAs}
          value={view}
          onChange={onView}
          options={[
            ['table', text.table, 'table'],
            ['json', text.json, 'braces'],
            ['graph', text.graph, 'graph'],
            ['chart', text.chart, 'metrics'],
            ['plan', text.plan, 'schema'],
          ]}
        />
        {labels.length > 1 && (
          <Select
            isBare
            label={text.statement}
            value={String(chosen < 0 ? labels.length - 1 : chosen)}
            options={labels.map((_, i) => String(i))}
            names={Object.fromEntries(labels.map((label, i) => [i, `${i + 1}: ${label}`]))}
            onChange={(at) => setChoice(statements[Number(at)])}
          />
        )}
        <div className="grow" />
        <Summary result={result} />
        <ExportMenu result={result} />
      </div>
      <div className="res-body">
        <Caveat result={whole} />
        <Body result={result} view={view} />
      </div>
    </section>
  );
}

/** Says why a result is less than it seems. */
function Caveat({ result }: { readonly result: Result }): ReactElement | null {
  const text = useWords(words);
  const { state, rows, statements = [], isRolledBack, isStale, isLive } = result;
  const notes = [
    isRolledBack === true && state === 'done' && text.profileRolledBack,
    isRolledBack === true && statements.length > 0 && text.allRolledBack,
    state === 'stopped' && rows.length > 0 && text.partial,
    isLive === true && isStale === true && text.stale,
  ].filter(Boolean);
  return notes.length === 0 ? null : <p className="note-bar">{notes.join(' ')}</p>;
}

function Summary({ result }: { readonly result: Result }): ReactElement | null {
  const text = useWords(words);
  const format = useFormat();
  const { state, rows, stats, warnings = [], ms, startedAt } = result;
  const now = useClock(state === 'running');
  if (state === 'idle' || result.sqlPlan !== undefined) return null;
  const waited = state === 'running' ? now - startedAt : ms;
  const read = (stats?.scannedFull ?? 0) + (stats?.scannedIndex ?? 0);
  const facts = [format.duration(Math.max(0, waited))];
  if (read > 0) facts.push(text.read(format.short(read)));
  if (result.commandTag?.startsWith('SELECT') === false) facts.push(result.commandTag);
  if (stats !== undefined && stats.writesExecuted > 0) {
    facts.push(text.written(format.number(stats.writesExecuted)));
  }
  return (
    <span className="cap nw cut" role="status">
      {warnings.length > 0 && (
        <span className="tag warn" title={warnings.map(({ message }) => message).join('\n')}>
          <Icon name="warning" /> {text.warnings(warnings.length)}
        </span>
      )}{' '}
      {state !== 'failed' && (
        <b className="m">{text.rows(rows.length, format.number(rows.length))}</b>
      )}
      {state === 'failed' ? '' : ' · '}
      {facts.join(' · ')}
    </span>
  );
}

/** Returns the current time, updated ten times per second while `isNeeded` is true. */
function useClock(isNeeded: boolean): number {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    if (!isNeeded) return undefined;
    const timer = setInterval(() => setNow(Date.now()), 100);
    return () => clearInterval(timer);
  }, [isNeeded]);
  return now;
}

function Body({
  result,
  view,
}: {
  readonly result: Result;
  readonly view: ResultTab;
}): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { state, rows, error, isCut = false } = result;
  if (state === 'failed' && rows.length === 0) return <RefusedQuery {...result} />;
  if (view === 'plan') return <PlanView result={result} />;
  if (state === 'idle') return <Examples />;
  if (rows.length === 0) {
    if (state === 'running') return <Loading />;
    if (state === 'stopped') return <Empty title={text.stopped} why="" />;
    if (result.commandTag?.startsWith('SELECT') === false)
      return <Empty title={result.commandTag} why="" />;
    return <Empty title={text.empty} why={text.emptyWhy} />;
  }
  return (
    <div className="res-rows">
      {state === 'failed' && <FailureBar error={error} />}
      {isCut && <p className="note-bar">{text.cut(format.number(rowsMax))}</p>}
      {view === 'table' && <ResultGrid rows={rows} declared={result.columns} hasBars />}
      {view === 'json' && <JsonView rows={rows} />}
      <Suspense fallback={<Loading />}>
        {view === 'chart' && <ChartView rows={rows} declared={result.columns} />}
        {view === 'graph' && <GraphView rows={rows} />}
      </Suspense>
    </div>
  );
}

function RefusedQuery({ error, offset = 0 }: Result): ReactElement {
  const text = useWords(words);
  const { position } = factsOf(error);
  return (
    <Failure error={error}>
      {position !== undefined && (
        <button
          className="btn"
          onClick={() => editorHandle.current?.goTo(offset + position.offset)}
        >
          {text.goToError}
        </button>
      )}
    </Failure>
  );
}
