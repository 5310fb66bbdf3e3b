import { useMemo, useState, type ReactElement } from 'react';
import { GraphCanvas } from '../../../components/graph/graph-canvas.tsx';
import { graphOf } from '../../../components/graph/graph-of.ts';
import { VertexPane } from '../../../components/graph/vertex-pane.tsx';
import { Empty } from '../../../components/states.tsx';
import { useStore } from '../../../lib/store.ts';
import { currentNamespace } from '../../../server/namespaces.ts';
import { useFormat } from '../../../i18n/format.ts';
import { useWords } from '../../../i18n/language.ts';
import { words } from '../texts.ts';

/** The maximum number of vertices to draw. Larger graphs are slow to lay out and unreadable. */
const drawnMax = 2_000;

export function GraphView({ rows }: { readonly rows: readonly unknown[] }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const graph = useMemo(() => graphOf(rows), [rows]);
  const namespace = useStore(currentNamespace);
  const [chosen, setChosen] = useState<string>();
  const [isWanted, setWanted] = useState(false);
  if (graph.edges.length === 0) return <Empty title={text.noGraph} why={text.noGraphWhy} />;
  const count = graph.vertices.size;
  if (count > drawnMax && !isWanted) {
    return (
      <Empty title={text.largeGraph(format.number(count))} why={text.largeGraphWhy}>
        <button className="btn" onClick={() => setWanted(true)}>
          {text.drawAnyway}
        </button>
      </Empty>
    );
  }
  const shown = chosen !== undefined && graph.vertices.has(chosen) ? chosen : undefined;
  return (
    <div className="graph">
      <GraphCanvas graph={graph} label={text.graphLabel} chosen={shown} onChoose={setChosen} />
      <aside className="drawer" aria-label={text.vertices}>
        <div className="scroll" tabIndex={0} role="region" aria-label={text.vertices}>
          <VertexPane graph={graph} namespace={namespace} chosen={shown} onChoose={setChosen} />
        </div>
      </aside>
    </div>
  );
}
