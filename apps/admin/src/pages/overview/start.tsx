import { useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import type { IconName } from '../../theme/icons.ts';
import { copy } from '../../components/copy.ts';
import { Segments } from '../../components/segments.tsx';
import { FailureBar } from '../../components/states.tsx';
import { Status } from '../../components/status.tsx';
import { useStore } from '../../lib/store.ts';
import { collectionIcon } from '../../server/collections.ts';
import { pathTo } from '../../routing/address.ts';
import { openDialog } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { demoLoad, startDemoLoad, useDemoList } from './demo-data.ts';
import { snippets, type SnippetLanguage } from './snippets.ts';
import { words } from './texts.ts';

export function Start(): ReactElement {
  const text = useWords(words);
  return (
    <Page title={text.welcome}>
      <div className="wel">
        <h2 className="lead">{text.empty}</h2>
        <p className="dim">
          {text.listens} <code>{location.host}</code>. {text.lookAround}
        </p>
        <div className="two">
          <DemoData />
          <Connect />
        </div>
        <div className="nx">
          <Link
            href={pathTo(['query'], {
              text: 'SELECT i, i * i AS square\nFROM generate_series(1, 10) i',
            })}
          >
            <Next icon="query" title={text.first} why={text.firstWhy} />
          </Link>
          <a href="/openapi.json" target="_blank" rel="noreferrer">
            <Next icon="code" title={text.api} why={text.apiWhy} />
          </a>
          <button onClick={() => openDialog.set('keys')}>
            <Next icon="help" title={text.keys} why={text.keysWhy} />
          </button>
        </div>
      </div>
    </Page>
  );
}

interface NextProps {
  readonly icon: IconName;
  readonly title: string;
  readonly why: string;
}

function Next({ icon, title, why }: NextProps): ReactElement {
  return (
    <>
      <span className="m">
        <Icon name={icon} className="acc" />
        {title}
      </span>
      <span className="dim">{why}</span>
    </>
  );
}

function DemoData(): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const list = useDemoList();
  const { loaded, error } = useStore(demoLoad) ?? {};
  if (list === undefined) return <div />;
  const bytes = list.reduce((sum, entry) => sum + entry.bytes, 0);
  return (
    <div>
      <h2>{text.loadTitle}</h2>
      <p className="dim">
        {list.length === 0 ? text.noDemo : text.loadFacts(list.length, format.bytes(bytes))}
      </p>
      <ul className="sets">
        {list.map(({ spec, rows }) => (
          <li key={spec.name}>
            <Icon name={collectionIcon({ model: 'document', type: 'document', ...spec })} />
            <span className="grow">
              <b className="m">{spec.name}</b>{' '}
              <span className="dim">
                {spec.type === 'edge' ? text.edges : text.models[spec.model ?? 'document']}
              </span>
            </span>
            {loaded?.includes(spec.name) === true && <Icon name="fine" className="ok" />}
            <span className="dim">{format.number(rows)}</span>
          </li>
        ))}
      </ul>
      {error !== undefined && <FailureBar error={error} />}
      <div className="row acts">
        <button
          className="btn main-act lg"
          disabled={list.length === 0 || loaded !== undefined}
          onClick={() => void startDemoLoad(list, text.loaded)}
        >
          <Icon name="download" />
          {loaded === undefined ? text.load : text.loading(loaded.length, list.length)}
        </button>
        <Link className="btn quiet lg" href={pathTo(['schema'])}>
          {text.create}
        </Link>
      </div>
    </div>
  );
}

function Connect(): ReactElement {
  const text = useWords(words);
  const [language, setLanguage] = useState<SnippetLanguage>('TypeScript');
  const all = snippets(location.origin);
  const names = Object.keys(all) as SnippetLanguage[];
  return (
    <div>
      <h2>{text.connect}</h2>
      <div className="langs">
        <Segments
          label={text.connect}
          value={language}
          onChange={setLanguage}
          options={names.map((name) => [name, name])}
        />
      </div>
      <div className="snip grow">
        <pre tabIndex={0} aria-label={language}>
          {all[language]}
        </pre>
      </div>
      <div className="row acts">
        <span className="dim grow">
          <Status state="working">{text.waiting}</Status>
        </span>
        <button className="btn" onClick={() => copy(all[language])}>
          <Icon name="copy" />
          {text.copy}
        </button>
      </div>
    </div>
  );
}
