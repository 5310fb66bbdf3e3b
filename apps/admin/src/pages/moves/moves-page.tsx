import type { ReactElement } from 'react';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { Headline, Loaded, Pane } from '../../components/pane.tsx';
import { ShardChip } from '../../components/ring/ring.tsx';
import { useBalance, type Balance } from '../../server/moves.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useWords } from '../../i18n/language.ts';
import { ConfirmedRequest, PauseButton, ThrottleButton } from './controls.tsx';
import { PlanDialog } from './plan-dialog.tsx';
import { Progress } from './progress.tsx';
import { Jobs } from './tables.tsx';
import { words } from './texts.ts';

export function MovesPage(): ReactElement {
  const text = useWords(words);
  const response = useBalance();
  const { query } = useAddress();
  return (
    <Page
      title={text.title}
      keys={[
        [text.space, text.verbs.pause],
        ['T', text.throttle],
      ]}
      actions={
        <GuardedButton
          needs="server:manage"
          className="btn main-act"
          onClick={() => go(pathTo(['moves'], { plan: 'rebalance' }))}
        >
          {text.plan}
        </GuardedButton>
      }
    >
      <Loaded query={response}>
        {(balance) => (
          <>
            <Current {...balance} />
            <Upcoming {...balance} />
          </>
        )}
      </Loaded>
      <Jobs />
      {query.has('plan') && <PlanDialog />}
    </Page>
  );
}

function Current({ state, job: last, ranges, replicas, problem }: Balance): ReactElement {
  const text = useWords(words);
  if (state === 'balanced')
    return (
      <Headline
        sentence={text.idle}
        detail={problem ?? text.idleWhy}
        actions={<ConfirmedRequest verb="add" className="btn" />}
      />
    );
  const job = last?.ended === undefined ? last : undefined;
  if (state === 'stuck' && job === undefined && replicas.length === 0)
    return <Headline sentence={text.impossible} detail={problem} />;
  const range = ranges[0] ?? job?.ranges[0];
  const tables = job?.tables?.join(', ');
  const moving =
    tables !== undefined
      ? text.tablesMoving(tables)
      : range === undefined
        ? text.replicasMoving
        : text.moving(range.from, range.to);
  const actions = (
    <>
      <PauseButton isPaused={state === 'paused'} />
      {job !== undefined && (
        <>
          <ThrottleButton job={job} />
          <ConfirmedRequest verb="cancel" className="btn danger" />
        </>
      )}
    </>
  );
  return (
    <>
      <Headline
        sentence={state === 'moving' ? moving : text[state]}
        detail={problem ?? text.safe}
        actions={actions}
      />
      {job !== undefined && <Progress job={job} remaining={ranges} />}
    </>
  );
}

function Upcoming({ replicas, suggestions }: Balance): ReactElement {
  const text = useWords(words);
  return (
    <>
      {replicas.length > 0 && (
        <Pane isFlush title={text.replicas} count={replicas.length}>
          {replicas.map(({ shard_id, type, id, by }, at) => (
            <p key={at} className="sect">
              <ShardChip id={shard_id} /> {text.replicaChanges[type]} {id}{' '}
              {by !== undefined && `→ ${by}`}
            </p>
          ))}
        </Pane>
      )}
      {suggestions.length > 0 && (
        <Pane isFlush title={text.suggestions}>
          {suggestions.map(({ type, from, to, reason, command }) => (
            <div key={type + from} className="sect row">
              <span className="grow" lang="en">
                {reason}
              </span>
              {type === 'split' || type === 'merge' ? (
                <Link className="btn sm" href={pathTo(['moves'], { plan: type, from, to })}>
                  {text.types[type]} …
                </Link>
              ) : (
                <code>{command}</code>
              )}
            </div>
          ))}
        </Pane>
      )}
    </>
  );
}
