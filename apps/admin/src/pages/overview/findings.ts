import { leaderlessOf } from '../../server/leaders.ts';
import type { NodeBody, TopologyBody } from '../../server/topology.ts';
import type { Words } from '../../i18n/language.ts';

/** A health issue and its consequences. */
export interface Finding {
  readonly state: 'attention' | 'broken';
  readonly title: Words<string>;
  readonly meaning: Words<string>;
}

const lagMaxMs = 5_000;

/** Returns the cluster's health issues, most severe first. */
export function findingsOf(topology: TopologyBody): readonly Finding[] {
  const { nodes } = topology;
  const out: Finding[] = [];
  const leaderless = leaderlessOf(topology).map(({ shard_id }) => shard_id);
  if (leaderless.length > 0) {
    const isWhole = leaderless.length === topology.shards.length;
    out.push({
      state: 'broken',
      title: isWhole
        ? { en: 'There is no leader', de: 'Kein Knoten ist Leader' }
        : {
            en: `No leader for ${leaderless.join(', ')}`,
            de: `Kein Leader für ${leaderless.join(', ')}`,
          },
      meaning: {
        en: 'Writes are unavailable until a majority of the nodes can reach each other.',
        de: 'Schreiben ist erst wieder möglich, wenn mehr als die Hälfte der Knoten einander sieht.',
      },
    });
  }
  const voters = nodes.flatMap(({ members = [] }) => members).filter(({ is_voter }) => is_voter);
  const all = new Set(voters.map(({ id }) => id)).size || nodes.length;
  const up = nodes.filter(isUp).length;
  const spare = up - (Math.floor(all / 2) + 1);
  for (const node of nodes) {
    if (node.failure !== undefined) out.push(failed(node, node.failure));
    else if (!node.is_reachable) out.push(unreachable(node, spare));
    else if ((node.lag_ms ?? 0) > lagMaxMs) out.push(behind(node));
  }
  const versions = new Set(nodes.flatMap(({ version }) => version ?? []));
  if (versions.size > 1) out.push(mixed([...versions]));
  return out.sort((a, b) => Number(b.state === 'broken') - Number(a.state === 'broken'));
}

const isUp = ({ is_reachable, failure }: NodeBody): boolean =>
  is_reachable && failure === undefined;

function failed({ id }: NodeBody, failure: string): Finding {
  return {
    state: 'broken',
    title: {
      en: `Node ${id} has stopped its replica`,
      de: `Das Replikat auf Knoten ${id} ist gestoppt`,
    },
    meaning: { en: failure, de: failure },
  };
}

/** `spare` is the number of further node failures that writes can tolerate. It is negative without a majority. */
function unreachable({ id }: NodeBody, spare: number): Finding {
  const title = { en: `Node ${id} is not responding`, de: `Knoten ${id} antwortet nicht` };
  if (spare < 0) {
    return {
      state: 'broken',
      title,
      meaning: {
        en: 'Fewer than a majority of the nodes respond, so writes may fail. Restart the node, or check the network.',
        de: 'Es antwortet keine Mehrheit der Knoten, daher kann Schreiben scheitern. Neu starten oder das Netz prüfen.',
      },
    };
  }
  if (spare > 0) {
    return {
      state: 'attention',
      title,
      meaning: {
        en: `Reads and writes continue. The cluster can tolerate the loss of ${spare} more.`,
        de: `Lesen und Schreiben gehen weiter. ${spare} weitere dürfen ausfallen.`,
      },
    };
  }
  return {
    state: 'attention',
    title,
    meaning: {
      en: 'If one more fails, writes will stop. Restart or replace the node.',
      de: 'Fällt noch einer aus, ist Schreiben nicht mehr möglich. Neu starten oder ersetzen.',
    },
  };
}

function behind({ id, lag_ms = 0 }: NodeBody): Finding {
  const seconds = Math.round(lag_ms / 1000);
  return {
    state: 'attention',
    title: {
      en: `Node ${id} is ${seconds} s behind`,
      de: `Knoten ${id} hängt ${seconds} s zurück`,
    },
    meaning: {
      en: 'It will catch up automatically. Reads that need the latest data wait for it or go to another node.',
      de: 'Er holt automatisch auf. Konsistente Lesezugriffe auf diesem Knoten warten so lange.',
    },
  };
}

function mixed(versions: readonly string[]): Finding {
  const list = versions.toSorted().join(', ');
  return {
    state: 'attention',
    title: {
      en: 'The nodes run different versions',
      de: 'Die Knoten laufen in verschiedenen Versionen',
    },
    meaning: {
      en: `${list}. This is normal during a rolling upgrade. Finish by upgrading all nodes.`,
      de: `${list}. Während einer Aktualisierung in Ordnung; danach alle auf die neueste bringen.`,
    },
  };
}

export function expiryFinding(holder: string, daysLeft: number): Finding {
  const days = Math.floor(daysLeft);
  return {
    state: 'attention',
    title:
      days < 0
        ? {
            en: `The certificate of ${holder} has expired`,
            de: `Das Zertifikat von ${holder} ist abgelaufen`,
          }
        : {
            en: `The certificate of ${holder} expires in ${days} d`,
            de: `Das Zertifikat von ${holder} gilt noch ${days} d`,
          },
    meaning: {
      en: 'The Certificates page shows how to renew it.',
      de: 'Der Befehl zum Erneuern steht unter Zertifikate.',
    },
  };
}
