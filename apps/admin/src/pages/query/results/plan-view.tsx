import type { ReactElement } from 'react';
import { Icon } from '../../../theme/icon.tsx';
import { Advice } from '../../../components/advice.tsx';
import { Empty, Loading } from '../../../components/states.tsx';
import { useFormat } from '../../../i18n/format.ts';
import { useWords } from '../../../i18n/language.ts';
import { adviceOfSql, stepsOf, stepsOfSql, type PlanStep } from '../plan.ts';
import type { Result } from '../running.ts';
import { words } from '../texts.ts';

/** Shows a query plan with each step's estimated rows, actual rows and time. */
export function PlanView({ result }: { readonly result: Result }): ReactElement {
  const text = useWords(words);
  const plan = result.profile ?? result.explanation ?? result.sqlPlan;
  if (plan === undefined) {
    if (result.state === 'running') return <Loading />;
    return <Empty title={text.noPlan} why={text.noPlanWhy} />;
  }
  const steps = 'Plan' in plan ? stepsOfSql(plan) : stepsOf(plan);
  const advised = 'Plan' in plan ? adviceOfSql(plan) : result.profile?.advice;
  const isMeasured = steps.some(({ ms }) => ms !== undefined);
  const slowest = Math.max(0.001, ...steps.map(({ ms = 0 }) => ms));
  const rules = result.explanation?.rules ?? [];
  return (
    <div className="tw plan" tabIndex={0} role="region" aria-label={text.plan}>
      <table>
        <thead>
          <tr>
            <th>{text.operator}</th>
            {isMeasured && <th className="r">{text.rowsHead}</th>}
            <th className="r">{text.expected}</th>
            {isMeasured && <th>{text.time}</th>}
          </tr>
        </thead>
        <tbody>
          {steps.map((step) => (
            <Step key={step.id} step={step} slowest={slowest} />
          ))}
        </tbody>
      </table>
      {advised?.map((advice) => (
        <Advice key={JSON.stringify(advice)} advice={advice} namespace={result.namespace!} />
      ))}
      {rules.length > 0 && (
        <p className="cap pane">
          {text.rules}: {rules.join(', ')}
        </p>
      )}
    </div>
  );
}

function Step({
  step,
  slowest,
}: {
  readonly step: PlanStep;
  readonly slowest: number;
}): ReactElement {
  const format = useFormat();
  const { head, rest, depth, rows, expected, ms } = step;
  return (
    <tr>
      <td>
        <div className="op">
          {Array.from({ length: depth }, (_, i) => (
            <i key={i} className="tree" />
          ))}
          <span className="ot">
            <span className="w">{head}</span> <span className="tx">{rest}</span>
          </span>
        </div>
      </td>
      {rows !== undefined && <td className="r b">{format.number(rows)}</td>}
      <td className="r">
        <Expected step={step} text={format.number(Math.round(expected))} />
      </td>
      {ms !== undefined && (
        <td>
          <div className="row">
            <span className="meter">
              <i style={{ width: `${(100 * ms) / slowest}%` }} />
            </span>
            <span className="nw">{ms < 0.1 ? '< 0.1' : format.number(ms, 1)} ms</span>
          </div>
        </td>
      )}
    </tr>
  );
}

function Expected({
  step,
  text,
}: {
  readonly step: PlanStep;
  readonly text: string;
}): ReactElement {
  const { missed, missedFewer } = useWords(words);
  const format = useFormat();
  const { missedBy } = step;
  if (missedBy === undefined) return <span className="dim">{text}</span>;
  const title =
    missedBy > 1 ? missed(format.number(missedBy, 1)) : missedFewer(format.number(1 / missedBy, 1));
  return (
    <span className="tag warn" title={title}>
      <Icon name="warning" label={title} /> {text}
    </span>
  );
}
