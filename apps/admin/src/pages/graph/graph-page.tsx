import { useEffect, useRef, useState, type ReactElement } from 'react';
import { themisError, type CollectionBody } from '@themisdb/protocol';
import { useQuery } from '@tanstack/react-query';
import { CollectionBreadcrumb } from '../../components/collection-menu.tsx';
import { GraphCanvas } from '../../components/graph/graph-canvas.tsx';
import { VertexPane } from '../../components/graph/vertex-pane.tsx';
import { ResultGrid } from '../../components/grid/result-grid.tsx';
import { MenuButton } from '../../components/menu-button.tsx';
import { Segments } from '../../components/segments.tsx';
import { Empty, Failure, FailureBar, Loading } from '../../components/states.tsx';
import { useStore } from '../../lib/store.ts';
import { useCollections } from '../../server/collections.ts';
import { currentNamespace, rememberNamespace } from '../../server/namespaces.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { useKeys } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { PathPane, type PathEnds } from './path-pane.tsx';
import { linkedFrom, neighboursMax, shortestPath, verticesNamed } from './queries.ts';
import { graphAround, useGraph } from './use-graph.ts';
import { words } from './texts.ts';
import './graph-page.css';

const isEdges = (collection: CollectionBody): boolean =>
  collection.type === 'edge' || linkedFrom(collection) !== undefined;

/** The page `/graph/<namespace>/<edge collection>`. */
export function GraphPage(): ReactElement {
  const text = useWords(words);
  const { parts } = useAddress();
  const last = useStore(currentNamespace);
  const namespace = parts[1] ?? last;
  const { data, error, refetch } = useCollections(namespace);
  const collections = data?.filter(isEdges) ?? [];
  const collection =
    parts[2] === undefined
      ? (collections.find(({ type }) => type === 'edge') ?? collections[0])
      : collections.find(({ name }) => name === parts[2]);
  useEffect(() => rememberNamespace(namespace), [namespace]);
  return (
    <Page
      title={text.title}
      isFixed
      place={
        <CollectionBreadcrumb
          page="graph"
          namespace={namespace}
          collection={collection?.name}
          fits={isEdges}
        />
      }
      keys={[
        ['P', text.pathKey],
        ['T', text.tableKey],
      ]}
    >
      {data === undefined &&
        (error === null ? <Loading /> : <Failure error={error} onRetry={refetch} />)}
      {data !== undefined && collection === undefined && (
        <Empty title={text.none} why={text.noneWhy}>
          <Link className="btn" href={pathTo(['schema', namespace])}>
            {text.make}
          </Link>
        </Empty>
      )}
      {collection !== undefined && (
        <Edges key={`${namespace} ${collection.name}`} collection={collection} />
      )}
    </Page>
  );
}

type View = 'places' | 'links' | 'table';
const counts = [100, 500, 2_000, 5_000];

function Edges({ collection }: { readonly collection: CollectionBody }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { namespace, name, count } = collection;
  const { query } = useAddress();
  const ends: PathEnds = { from: query.get('from') ?? '', to: query.get('to') ?? '' };
  const [max, setMax] = useState(500);
  const fromField = useRef<HTMLInputElement>(null);
  const found = useQuery({
    queryKey: ['path', namespace, name, ends],
    enabled: ends.from !== '' && ends.to !== '',
    async queryFn() {
      const idOf = async (typed: string): Promise<string> => {
        const [id, other] = await verticesNamed(collection, typed);
        if (id !== undefined && other === undefined) return id;
        const message = id === undefined ? text.noVertex(typed) : text.ambiguous(typed, id);
        throw themisError('INVALID_FIELD', { message });
      };
      const [from, to] = await Promise.all([idOf(ends.from), idOf(ends.to)]);
      return { ids: { from, to }, path: await shortestPath(collection, from, to) };
    },
  });
  const path = found.data?.path;
  const shown = useGraph(collection, { max, path });
  const { graph, edges, places, dots, weight } = shown;
  const given = query.get('view') as View | null;
  const view = given === 'places' && places === undefined ? 'links' : (given ?? bestView());
  const vertex = query.get('vertex');
  const chosen = vertex ?? undefined;
  // The drawing has only some edges, so those of the chosen vertex are fetched.
  const around = useQuery({
    queryKey: ['neighbours', namespace, name, weight, chosen],
    enabled: chosen !== undefined,
    queryFn: () => graphAround(collection, weight, chosen!),
  });
  const set = (change: Readonly<Record<string, string | undefined>>): void =>
    go(pathTo(['graph', namespace, name], { ...Object.fromEntries(query), ...change }), {
      replace: true,
    });
  useKeys({
    p: () => fromField.current?.focus(),
    t: () => set({ view: view === 'table' ? undefined : 'table' }),
  });
  if (shown.isLoading) return <Loading />;
  if (shown.error !== null) return <Failure error={shown.error} onRetry={shown.retry} />;
  if (graph.edges.length === 0) return <Empty title={text.empty} why={text.emptyWhy} />;

  const howMany = (of: number): string =>
    weight === undefined
      ? text.first(format.number(of))
      : text.strongest(format.number(of), weight);
  return (
    <div className="canvas-page">
      <div className="bar">
        <Segments
          label={text.view}
          value={view}
          onChange={(next) => set({ view: next })}
          options={[
            ...(places === undefined ? [] : [['places', text.places] as const]),
            ['links', text.links],
            ['table', text.table],
          ]}
        />
        <div className="grow" />
        <MenuButton
          label={`${text.edges}: ${howMany(max)}`}
          items={counts.map((of) => ({
            label: howMany(of),
            isChosen: of === max,
            run: () => setMax(of),
          }))}
        >
          <span className="cut">{howMany(Math.min(max, count))}</span>
        </MenuButton>
        <span className="cap nw hide-s">{text.of(format.number(count))}</span>
      </div>
      <div className="graph">
        {view === 'table' ? (
          <ResultGrid rows={edges} label={text.edges} hidden={hidden} />
        ) : (
          <GraphCanvas
            key={view}
            graph={graph}
            label={text.canvas}
            chosen={graph.vertices.has(chosen ?? '') ? chosen : undefined}
            onChoose={(id) => set({ vertex: id })}
            places={view === 'places' ? places : undefined}
            dots={view === 'places' ? dots : undefined}
            path={path?.map(({ v }) => String(v?.['_id']))}
          />
        )}
        <aside className="drawer" aria-label={text.title}>
          <div className="scroll" tabIndex={0} role="region" aria-label={text.title}>
            <PathPane
              key={`${ends.from} ${ends.to}`}
              edges={collection}
              ends={ends}
              ids={found.data?.ids ?? ends}
              onEnds={({ from, to }) => set({ from, to })}
              path={path}
              error={found.error}
              example={graph.edges[0]!.from}
              labelOf={(id) => graph.vertices.get(id)?.label ?? id}
              fromField={fromField}
            />
            {around.error !== null && <FailureBar error={around.error} />}
            {around.data?.edges.length === neighboursMax && (
              <p className="note-bar">{howMany(neighboursMax)}</p>
            )}
            <VertexPane
              graph={around.data ?? graph}
              isLoading={chosen !== undefined && around.data === undefined}
              namespace={namespace}
              chosen={chosen}
              onChoose={(id) => set({ vertex: id })}
            >
              <button className="btn sm" onClick={() => void shown.expand(chosen!)}>
                {text.more}
              </button>
              <button className="btn sm" onClick={() => set({ from: chosen })}>
                {text.fromHere}
              </button>
              <button className="btn sm" onClick={() => set({ to: chosen })}>
                {text.toHere}
              </button>
            </VertexPane>
          </div>
        </aside>
      </div>
    </div>
  );

  function bestView(): View {
    return places === undefined ? 'links' : 'places';
  }
}

const hidden = ['_id', '_urn', '_rev'];
