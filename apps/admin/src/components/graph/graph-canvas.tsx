import { useColorScheme } from '@mui/material/styles';
import { MultiDirectedGraph } from 'graphology';
import * as layout from 'graphology-layout-forceatlas2';
import Sigma from 'sigma';
import { pathCurved, pathLine } from 'sigma/rendering';
import { useEffect, useMemo, useRef, type ReactElement } from 'react';
import { palettes } from '../../theme/theme.ts';
import { useWords } from '../../i18n/language.ts';
import { Icon } from '../../theme/icon.tsx';
import { byEdges, type ResultGraph } from './graph-of.ts';
import { mainExtent, type Extent } from './places.ts';
import { legibleLabels, shortLabel } from './labels.ts';
import './graph.css';

export interface Point {
  readonly x: number;
  readonly y: number;
}

interface GraphCanvasProps {
  readonly graph: ResultGraph;
  readonly label: string;
  readonly chosen: string | undefined;
  readonly onChoose: (id: string | undefined) => void;
  /** Fixed vertex positions. Without them, a force-directed layout is used. */
  readonly places?: ReadonlyMap<string, Point> | undefined;
  /**
   * Whether the initial view shows all vertices. If false, it zooms in on the area in which most of the fixed
   * positions lie.
   */
  readonly fitsAll?: boolean;
  /** Unlabelled points drawn behind the graph. */
  readonly dots?: readonly Point[] | undefined;
  /** Ids of the vertices along a path, which is drawn in a colour of its own. */
  readonly path?: readonly string[] | undefined;
}

const words = {
  en: { nearer: 'Zoom in', farther: 'Zoom out', all: 'Show all' },
  de: { nearer: 'Vergrößern', farther: 'Verkleinern', all: 'Alles zeigen' },
};

// The types of this CommonJS module declare one more level of `default` than exists at run time, so the cast
// removes that level.
const { default: forceAtlas2 } = layout as unknown as typeof layout.default;

/**
 * The amount of work allowed for the layout, measured as iterations multiplied by vertices. Larger graphs get
 * fewer iterations, so that the page stays responsive.
 */
const layoutWorkBudget = 100_000;

/**
 * Passing this hint to Sigma makes it rebuild its edge index. Without the hint, Sigma repaints the edges
 * using the existing index. That throws an error if a refresh has just cleared the index and no frame has
 * been drawn since.
 */
const reindexEdges = { attributes: ['zIndex'] };

const goldenRatio = (1 + Math.sqrt(5)) / 2;

const whole = { x: 0.5, y: 0.5, angle: 0, ratio: 1 };

export function GraphCanvas({
  graph,
  label,
  chosen,
  onChoose,
  places,
  fitsAll = false,
  dots,
  path,
}: GraphCanvasProps): ReactElement {
  const text = useWords(words);
  const place = useRef<HTMLDivElement>(null);
  const sigma = useRef<Sigma>(undefined);
  /** The initial camera state, which "Show all" restores. */
  const home = useRef(whole);
  const choose = useRef(onChoose);
  choose.current = onChoose;
  const { mode, systemMode } = useColorScheme();
  const colors = palettes[(mode === 'system' ? systemMode : mode) === 'dark' ? 'dark' : 'light'];
  const arranged = useMemo(() => arrange(graph, places, dots), [graph, places, dots]);

  useEffect(() => {
    const near =
      chosen === undefined || !arranged.hasNode(chosen)
        ? undefined
        : new Set([chosen, ...arranged.neighbors(chosen)]);
    const along = new Set(path);
    const steps = new Set(path?.slice(1).map((to, i) => `${path[i]!} ${to}`));
    arranged.updateEachNodeAttributes((id, attributes) => ({
      ...attributes,
      rank: along.has(id) || id === chosen ? 2 : near?.has(id) === true ? 1 : 0,
      color:
        attributes['isDot'] === true
          ? colors.border.strong
          : along.has(id)
            ? colors.series[2]
            : id === chosen
              ? colors.ramp[6]
              : near === undefined || near.has(id)
                ? colors.ramp[4]
                : colors.ramp[2],
    }));
    arranged.updateEachEdgeAttributes((_, attributes, from, to) => {
      const isStep = steps.has(`${from} ${to}`) || steps.has(`${to} ${from}`);
      const isNear = from === chosen || to === chosen;
      return {
        ...attributes,
        size: isStep ? 3 : attributes['weight'],
        over: isStep ? 2 : isNear ? 1 : 0,
        color: isStep
          ? colors.series[2]
          : isNear
            ? colors.primary.main
            : places === undefined
              ? colors.border.strong
              : colors.ramp[3],
      };
    }, reindexEdges);
    if (sigma.current !== undefined) placeLabels(sigma.current);
  }, [arranged, chosen, colors, path, places]);

  // This effect must run after the one above, because the first render needs its colours. The renderer
  // is not recreated when the selection changes.
  useEffect(() => {
    home.current = whole;
    const renderer = new Sigma(arranged, place.current!, {
      settings: {
        stagePadding: 40,
        // Sizes are in pixels, because positions may be degrees or fractions of a degree.
        itemSizesReference: 'screen',
        gestureTarget: 'graph',
        zoomToSizeRatioFunction: (ratio) => Math.sqrt(ratio / home.current.ratio),
      },
      primitives: { edges: { paths: [pathLine(), pathCurved()] } },
      styles: {
        nodes: {
          color: { attribute: 'color' },
          size: { attribute: 'size' },
          label: { attribute: 'label' },
          labelVisibility: { attribute: 'labelled', defaultValue: 'hidden' },
          labelColor: colors.text.primary,
          labelPosition: 'below',
          labelSize: 11,
        },
        edges: {
          color: { attribute: 'color' },
          size: { attribute: 'size' },
          zIndex: { attribute: 'over', defaultValue: 0 },
          path: 'straight',
          // Draw opposite edges side by side.
          parallelPath: 'curved',
          parallelSpread: 0.12,
        },
      },
    });
    const extent = places === undefined || fitsAll ? undefined : mainExtent([...places.values()]);
    if (extent !== undefined) home.current = frameOf(renderer as unknown as Sigma, extent);
    renderer.getCamera().setState(home.current);
    renderer.on('clickNode', ({ node }) => {
      if (arranged.getNodeAttribute(node, 'isDot') !== true) choose.current(node);
    });
    renderer.on('clickStage', () => choose.current(undefined));
    sigma.current = renderer as unknown as Sigma;
    placeLabels(sigma.current);
    let timer: ReturnType<typeof setTimeout> | undefined;
    const afterMove = (): void => {
      clearTimeout(timer);
      timer = setTimeout(() => placeLabels(sigma.current!), 100);
    };
    renderer.getCamera().on('updated', afterMove);
    renderer.on('resize', afterMove);
    return () => {
      renderer.getCamera().off('updated', afterMove);
      clearTimeout(timer);
      sigma.current = undefined;
      renderer.kill();
    };
  }, [arranged, colors, places, fitsAll]);

  return (
    <div className="graph-canvas">
      <div ref={place} role="img" aria-label={label} />
      <div className="graph-zoom" role="group">
        <button aria-label={text.farther} onClick={() => void zoom('zoomOut')}>
          −
        </button>
        <button aria-label={text.nearer} onClick={() => void zoom('zoomIn')}>
          <Icon name="plus" isSmall />
        </button>
        <button
          aria-label={text.all}
          onClick={() => void sigma.current!.getCamera().animate(home.current, { duration: 200 })}
        >
          <Icon name="fit" isSmall />
        </button>
      </div>
    </div>
  );

  function zoom(how: 'zoomIn' | 'zoomOut'): Promise<unknown> {
    return sigma.current!.getCamera()[how]({ duration: 200 });
  }
}

/** Labels the selection, its neighbours and the largest vertices in view. Sigma's own choice ignores the width of a label. */
function placeLabels(renderer: Sigma): void {
  const graph = renderer.getGraph();
  const { width, height } = renderer.getDimensions();
  const cameraState = renderer.getCamera().getState();
  const candidates = graph
    .mapNodes((id, attributes) => {
      const {
        label = '',
        size,
        rank,
      } = attributes as { label?: string; size: number; rank: number };
      const { x, y } = renderer.graphToViewport(attributes as Point, { cameraState });
      return { id, label, size, rank, x, y: y + size };
    })
    .filter(({ label, x, y }) => label !== '' && x >= 0 && x <= width && y >= 0 && y <= height);
  const shown = legibleLabels(candidates.sort((a, b) => b.rank - a.rank || b.size - a.size));
  graph.updateEachNodeAttributes((id, attributes) => ({
    ...attributes,
    labelled: shown.has(id) ? 'visible' : 'hidden',
  }));
}

/** Returns the camera state in which the given extent fills the canvas. */
function frameOf(renderer: Sigma, { x, y }: Extent): typeof whole {
  const from = renderer.graphToViewport({ x: x[0], y: y[0] });
  const to = renderer.graphToViewport({ x: x[1], y: y[1] });
  const { width, height } = renderer.getDimensions();
  const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
  const share = Math.max(Math.abs(to.x - from.x) / width, Math.abs(to.y - from.y) / height);
  return {
    ...renderer.viewportToFramedGraph(middle),
    angle: 0,
    ratio: Math.max(0.001, 1.12 * share),
  };
}

/**
 * Positions the vertices. If they have fixed locations, those are used. Otherwise they are placed on a circle
 * in order of degree, and then moved by the force-directed layout ForceAtlas2. The result is deterministic.
 */
function arrange(
  graph: ResultGraph,
  places: ReadonlyMap<string, Point> | undefined,
  dots: readonly Point[] = [],
): MultiDirectedGraph {
  const out = new MultiDirectedGraph();
  dots.forEach(({ x, y }, i) => {
    out.addNode(`dot ${i}`, { x, y, size: 1.1, isDot: true });
  });
  const vertices = byEdges(graph).filter(({ id }) => places === undefined || places.has(id));
  const most = Math.max(1, vertices[0]?.count ?? 0);
  vertices.forEach(({ id, label, count }, i) => {
    const angle = (2 * Math.PI * i) / vertices.length;
    const size =
      (places === undefined ? 3 : 2.2) +
      (places === undefined && vertices.length <= 60 ? 11 : 6) * Math.sqrt(count / most);
    const at = places?.get(id) ?? { x: Math.cos(angle), y: Math.sin(angle) };
    // The largest vertex in each area is labelled, and ties would favour names early in
    // the alphabet. An invisible difference in size removes that bias.
    const tieBreak = ((i * goldenRatio) % 1) / 100;
    out.addNode(id, { label: shortLabel(label), size: size + tieBreak, ...at });
  });
  const heaviest = graph.edges.reduce((max, { weight }) => Math.max(max, weight), 0);
  for (const { from, to, weight } of graph.edges) {
    if (!out.hasNode(from) || !out.hasNode(to)) continue;
    const share = Math.sqrt(weight / heaviest);
    out.addDirectedEdge(from, to, { weight: places === undefined ? 1 + 2 * share : 2 * share });
  }
  if (places !== undefined) return out;
  forceAtlas2.assign(out, {
    iterations: Math.round(Math.min(400, Math.max(30, layoutWorkBudget / vertices.length))),
    getEdgeWeight: null,
    settings: {
      ...forceAtlas2.inferSettings(out),
      adjustSizes: false,
      outboundAttractionDistribution: true,
      edgeWeightInfluence: 0,
    },
  });
  return out;
}
