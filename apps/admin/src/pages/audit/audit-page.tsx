import { useState, type FormEvent, type ReactElement } from 'react';
import { Copyable } from '../../components/copyable.tsx';
import { Facts } from '../../components/facts.tsx';
import { preview } from '../../lib/preview.ts';
import { Select, TextInput } from '../../components/inputs.tsx';
import { MissingNodes } from '../../components/missing-nodes.tsx';
import { Headline, Loaded, Pane } from '../../components/pane.tsx';
import { Status } from '../../components/status.tsx';
import { Table } from '../../components/table.tsx';
import { useClusterAudit, type AuditEntry, type ClusterAudit } from '../../server/audit.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { useKeys, useRowKeys } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { cellOf } from '../../lib/columns.ts';

const words = {
  en: {
    title: 'Audit',
    intact: (node: number) => `The log of node ${node} is intact.`,
    allIntact: 'The log of each node is intact.',
    changed: (node: number) => `The log of node ${node} has been tampered with.`,
    checked: (count: string) => `Entries verified against the hash chain: ${count}.`,
    entries: 'Entries',
    entry: 'Entry',
    time: 'Time',
    event: 'Event',
    who: 'User',
    what: 'Request',
    failed: 'failed',
    all: 'All events',
    search: 'Search',
    searchHint: 'Name or path',
    user: 'Only the user',
    namespace: 'Only the namespace',
    table: 'Only the table',
    row: 'Who read the key',
    since: 'From',
    until: 'Until',
    rows: (count: number | undefined) => `${count ?? 'all'} ${count === 1 ? 'row' : 'rows'}`,
    older: 'Older entries',
    newest: 'Newest entries',
    none: 'No entries. This log records sign-ins, denied requests, backups, and changes to permissions or the cluster.',
    noMatch:
      'No entry meets these conditions. Names must match exactly, and only tables with the parameter audit record their reads.',
    verify: 'To verify the logs of all nodes from your own machine, run:',
  },
  de: {
    title: 'Audit-Log',
    intact: (node: number) => `Das Protokoll von Knoten ${node} ist unverändert.`,
    allIntact: 'Das Protokoll jedes Knotens ist unverändert.',
    changed: (node: number) => `Das Protokoll von Knoten ${node} wurde verändert.`,
    checked: (count: string) => `Geprüfte Einträge, jeder gegen den Hash des vorigen: ${count}.`,
    entries: 'Einträge',
    entry: 'Eintrag',
    time: 'Zeit',
    event: 'Ereignis',
    who: 'Wer',
    what: 'Anfrage',
    failed: 'gescheitert',
    all: 'Alle Ereignisse',
    search: 'Suchen',
    searchHint: 'Name oder Pfad',
    user: 'Nur der Benutzer',
    namespace: 'Nur der Namensraum',
    table: 'Nur die Tabelle',
    row: 'Wer las den Schlüssel',
    since: 'Von',
    until: 'Bis',
    rows: (count: number | undefined) => `${count ?? 'alle'} ${count === 1 ? 'Zeile' : 'Zeilen'}`,
    older: 'Ältere Einträge',
    newest: 'Neueste Einträge',
    none: 'Keine Einträge. Hier stehen Anmeldungen, Ablehnungen, Sicherungen und Änderungen an Rechten oder am Cluster.',
    noMatch:
      'Kein Eintrag erfüllt diese Bedingungen. Namen müssen genau stimmen, und Lesezugriffe stehen hier nur für Tabellen mit dem Parameter audit.',
    verify: 'Das prüft die Protokolle aller Knoten auf dem eigenen Rechner:',
  },
};

const conditions = ['user', 'namespace', 'table', 'row', 'since', 'until'] as const;
const filterNames = ['event', 'text', 'cursor', ...conditions] as const;

type Filters = Readonly<Record<(typeof filterNames)[number], string>>;

const msText = (time: string): string => time && String(Date.parse(time));

export function AuditPage(): ReactElement {
  const text = useWords(words);
  const { query } = useAddress();
  const filters = Object.fromEntries(
    filterNames.map((name) => [name, query.get(name) ?? '']),
  ) as Filters;
  const { since, until, ...others } = filters;
  const audit = useClusterAudit({ ...others, since_ms: msText(since), until_ms: msText(until) });
  return (
    <Page
      title={text.title}
      keys={[
        ['/', text.search],
        ['J K', text.entry],
      ]}
    >
      <Loaded query={audit}>
        {(log) => (
          <>
            <MissingNodes nodes={log.unreachable} />
            <Verdict nodes={log.nodes} />
            <Search
              key={JSON.stringify(filters)}
              log={log}
              filters={filters}
              onAgain={() => void audit.refetch()}
            />
            <Entries log={log} filters={filters} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Verdict({ nodes }: Pick<ClusterAudit, 'nodes'>): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const damaged = nodes.find(({ fault }) => fault !== undefined);
  if (damaged !== undefined)
    return (
      <Headline
        sentence={text.changed(damaged.node)}
        detail={<b className="bad">{damaged.fault}.</b>}
      />
    );
  return (
    <Headline
      sentence={nodes.length === 1 ? text.intact(nodes[0]!.node) : text.allIntact}
      detail={text.checked(format.number(nodes.reduce((sum, { checked }) => sum + checked, 0)))}
    />
  );
}

interface LogProps {
  readonly log: ClusterAudit;
  readonly filters: Filters;
}

function Search({
  log,
  filters,
  onAgain,
}: LogProps & { readonly onAgain: () => void }): ReactElement {
  const text = useWords(words);
  const [typed, setTyped] = useState(filters);
  const show = (event: string): void => go(pathTo(['audit'], { ...typed, event, cursor: '' }));
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (filterNames.every((name) => typed[name] === filters[name])) onAgain();
    else show(filters.event);
  };
  useKeys({ '/': () => document.querySelector<HTMLElement>('[type="search"]')?.focus() });
  return (
    <form className="pane row wrap" role="search" onSubmit={submit}>
      <Select
        isBare
        label={text.event}
        options={['', ...log.events]}
        names={{ '': text.all }}
        value={filters.event}
        onChange={show}
      />
      <TextInput
        isBare
        type="search"
        maxLength={256}
        label={text.searchHint}
        value={typed.text}
        onChange={(value) => setTyped({ ...typed, text: value })}
      />
      {conditions.map((name) => {
        const isTime = name === 'since' || name === 'until';
        return (
          <TextInput
            key={name}
            isBare={!isTime}
            label={text[name]}
            {...(isTime && { type: 'datetime-local', step: 1 })}
            required={name === 'namespace' && typed.row !== ''}
            value={typed[name]}
            onChange={(value) => setTyped({ ...typed, [name]: value })}
          />
        );
      })}
      <button className="btn">{text.search}</button>
    </form>
  );
}

/** The request, and whom or what it concerns if its path does not say so. */
function subjectOf(entry: AuditEntry, text: typeof words.en): string {
  const { event, request, change, serial_number, namespace, table, rows } = entry;
  if (event === 'ROWS_READ')
    return `${String(namespace)}/${String(table)} · ${text.rows((rows as string[] | undefined)?.length)}`;
  const named = ['name', 'user', 'collection', 'serial_number'].map((name) => cellOf(change, name));
  return (
    [request, ...named, serial_number].filter((each) => typeof each === 'string').join(' · ') || '–'
  );
}

const idOf = ({ node, n }: ClusterAudit['entries'][number]): string => `${node}-${n}`;

function Entries({ log: { entries, next }, filters }: LogProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const asked = useAddress().query.get('entry');
  const chosen = entries.find((each) => idOf(each) === asked) ?? entries[0];
  const placeOf = (entry: ClusterAudit['entries'][number]): string =>
    pathTo(['audit'], { ...filters, entry: idOf(entry) });
  useRowKeys(entries, chosen, placeOf);
  const pages = (
    <>
      {filters.cursor !== '' && (
        <Link href={pathTo(['audit'], { ...filters, cursor: '' })}>{text.newest}</Link>
      )}
      {next !== undefined && (
        <Link href={pathTo(['audit'], { ...filters, cursor: next })}>{text.older}</Link>
      )}
    </>
  );
  return (
    <div className="panes with-details">
      <Pane isFlush title={text.entries} actions={pages}>
        <Table
          label={text.entries}
          rows={entries}
          keyOf={idOf}
          chosen={chosen && idOf(chosen)}
          empty={filterNames.some((name) => filters[name] !== '') ? text.noMatch : text.none}
          columns={[
            {
              title: text.time,
              cell: (entry) => (
                <Link href={placeOf(entry)}>{format.dateTime(new Date(entry.time))}</Link>
              ),
            },
            {
              title: text.event,
              cell: ({ event, failure }) => (
                <Status
                  state={
                    failure !== undefined || /DENIED|FAILED|REFUSED|LIMITED/.test(event)
                      ? 'attention'
                      : 'fine'
                  }
                >
                  <code>{event}</code>
                  {failure !== undefined && ` ${text.failed}`}
                </Status>
              ),
            },
            {
              title: text.who,
              cell: ({ who, user }) => <bdi>{preview(who ?? user ?? '–', 30)}</bdi>,
            },
            {
              title: text.what,
              className: 'wide dim hide-s',
              cell: (entry) => (
                <span className="long-text">{preview(subjectOf(entry, text), 100)}</span>
              ),
            },
          ]}
        />
      </Pane>
      <Pane title={`${text.entry} ${chosen?.n ?? ''}`}>
        <div className="stack sticky">
          {chosen !== undefined && (
            <Facts
              facts={Object.entries(chosen).map(([name, value]) => [
                name,
                <bdi key={name} className="mono">
                  {preview(value, 2000)}
                </bdi>,
              ])}
            />
          )}
          <p className="dim">{text.verify}</p>
          <Copyable text="npx themisdb audit verify" />
        </div>
      </Pane>
    </div>
  );
}
