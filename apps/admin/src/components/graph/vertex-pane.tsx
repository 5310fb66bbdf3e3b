import { Fragment, useMemo, type ReactElement, type ReactNode } from 'react';
import { pathTo } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { byEdges, neighboursOf, type ResultGraph } from './graph-of.ts';

const words = {
  en: {
    graphSize: (vertices: string, edges: string) => `${vertices} vertices, ${edges} edges`,
    openDocument: 'Open',
    allVertices: 'All vertices',
    to: 'Outgoing edges',
    from: 'Incoming edges',
  },
  de: {
    graphSize: (vertices: string, edges: string) => `${vertices} Knoten, ${edges} Kanten`,
    openDocument: 'Öffnen',
    allVertices: 'Alle Knoten',
    to: 'Ausgehende Kanten',
    from: 'Eingehende Kanten',
  },
};

const busiestMax = 12;
const listedMax = 1000;

interface VertexPaneProps {
  readonly graph: ResultGraph;
  readonly namespace: string;
  readonly chosen: string | undefined;
  readonly onChoose: (id: string | undefined) => void;
  /** Whether `graph` does not have the edges of the selected vertex yet. */
  readonly isLoading?: boolean;
  /** Additional actions for the selected vertex. */
  readonly children?: ReactNode;
}

/**
 * Presents a graph as text, for keyboard and screen reader users. It shows the selected vertex or, if none is
 * selected, the vertices with the most edges.
 */
export function VertexPane(props: VertexPaneProps): ReactElement {
  return props.chosen === undefined ? (
    <Busiest {...props} />
  ) : (
    <Vertex {...props} chosen={props.chosen} />
  );
}

function Busiest({ graph, onChoose }: VertexPaneProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const all = useMemo(() => byEdges(graph), [graph]);
  return (
    <section className="sect">
      <h2>
        {text.graphSize(format.number(graph.vertices.size), format.number(graph.edges.length))}
      </h2>
      <Bars
        entries={all
          .slice(0, busiestMax)
          .map(({ id, label, count }) => ({ id, label, value: count }))}
        onChoose={onChoose}
      />
    </section>
  );
}

function Vertex({
  graph,
  namespace,
  chosen: id,
  isLoading = false,
  onChoose,
  children,
}: VertexPaneProps & { readonly chosen: string }): ReactElement {
  const text = useWords(words);
  const slash = id.indexOf('/');
  const [collection, key] = [id.slice(0, slash), id.slice(slash + 1)];
  const labelOf = (other: string): string => graph.vertices.get(other)?.label ?? other;
  return (
    <section className="sect">
      <h2>
        <bdi>{labelOf(id)}</bdi>
      </h2>
      <p className="mono wrapped dim">{id}</p>
      <div className="row wrap graph-acts">
        <Link className="btn sm" href={pathTo(['browse', namespace, collection], { key })}>
          {text.openDocument}
        </Link>
        {children}
        <button className="btn quiet sm" onClick={() => onChoose(undefined)}>
          {text.allVertices}
        </button>
      </div>
      {!isLoading &&
        (['to', 'from'] as const).map((end) => {
          const entries = neighboursOf(graph, id, end).map((each) => ({
            id: each.id,
            label: labelOf(each.id),
            value: each.weight,
          }));
          return (
            <Fragment key={end}>
              <h3>
                {text[end]}: {entries.length}
              </h3>
              <Bars entries={entries} onChoose={onChoose} />
            </Fragment>
          );
        })}
    </section>
  );
}

interface BarsProps {
  readonly entries: readonly {
    readonly id: string;
    readonly label: string;
    readonly value: number;
  }[];
  readonly onChoose: (id: string) => void;
}

function Bars({ entries, onChoose }: BarsProps): ReactElement {
  const format = useFormat();
  const max = entries[0]?.value ?? 1;
  return (
    <ul>
      {entries.slice(0, listedMax).map(({ id, label, value }, i) => (
        <li key={`${id} ${i}`}>
          <button className="graph-bar" title={label} onClick={() => onChoose(id)}>
            <bdi className="wrapped">{label}</bdi>
            <span className="meter">
              <i style={{ width: `${(100 * value) / max}%` }} />
            </span>
            <span className="r">{format.number(value, 2)}</span>
          </button>
        </li>
      ))}
    </ul>
  );
}
