import {
  topologyFindings,
  type Finding as Reported,
  type HealthCheck,
  type HealthFinding,
} from '@themisdb/protocol';
import type { TopologyBody } from '../../server/topology.ts';
import type { Words } from '../../i18n/language.ts';

/** A health issue and its consequences. */
export interface Finding {
  readonly check: string;
  readonly state: 'attention' | 'broken';
  readonly title: Words<string>;
  readonly meaning: Words<string>;
  readonly statements?: readonly string[] | undefined;
}

/** Translates the findings of `themisdb doctor`, given those that need more than the topology. The most severe come first. */
export function findingsOf(
  topology: TopologyBody,
  reported: readonly Reported[] = [],
): readonly Finding[] {
  return [
    ...topologyFindings(topology, reported).map((each) =>
      translated(each, german[each.check](each)),
    ),
    ...reported.map((each) =>
      translated(each, [germanTopics[each.check] ?? each.check, `${each.title}. ${each.advice}`]),
    ),
  ].toSorted((a, b) => Number(b.state === 'broken') - Number(a.state === 'broken'));
}

function translated(
  { check, severity, title, advice, statements }: Reported,
  inGerman: readonly [string, string],
): Finding {
  return {
    check,
    state: severity === 'critical' ? 'broken' : 'attention',
    title: { en: title, de: inGerman[0] },
    meaning: { en: advice, de: inGerman[1] },
    statements,
  };
}

/** The details of these findings come from the server, in English. */
const germanTopics: Readonly<Record<string, string>> = {
  AuditLogNotSent: 'Audit-Einträge sind nicht zugestellt',
  BackupFailing: 'Die Sicherungen haben ein Problem',
  BackupTooOld: 'Eine Sicherung ist überfällig',
  CertificateRevoked: 'Ein Zertifikat wurde widerrufen',
  CertificatesRefused: 'Viele Zertifikate wurden abgelehnt',
  DataDamaged: 'Eine Datei ist beschädigt',
  EmptyShard: 'Ein Shard hat keine Daten',
  FollowerBroken: 'Eine Replikation hat ein Problem',
  FollowerLagging: 'Eine Replikation hängt zurück',
  HotShard: 'Ein Shard ist überlastet',
  KeysDestroyed: 'Schlüssel wurden vernichtet',
  MoveStuck: 'Daten können nicht umziehen',
  NodeRestarting: 'Ein Knoten startet immer wieder neu',
  OneLeaderWrites: 'Ein Leader begrenzt das Schreiben',
  PasswordsGuessed: 'Viele Anmeldungen sind gescheitert',
  PlacementUnmet: 'Eine Platzierungsregel ist nicht erfüllt',
  ServerErrors: 'Anfragen scheitern',
  SignedRequestRejected: 'Eine signierte Anfrage wurde abgelehnt',
};

const german: Readonly<
  Record<HealthCheck, (finding: HealthFinding) => [title: string, meaning: string]>
> = {
  ShardWithoutLeader: ({ subject }) => [
    subject === '' ? 'Kein Knoten ist Leader' : `Kein Leader für ${subject}`,
    'Schreiben ist erst wieder möglich, wenn mehr als die Hälfte der Replikate einander sieht.',
  ],
  ReplicaFailed: ({ subject, advice }) => [
    `Ein Replikat auf Knoten ${subject} ist gestoppt`,
    advice,
  ],
  NodeDown: ({ subject, value: spare }) => [
    `Knoten ${subject} antwortet nicht`,
    spare < 0
      ? 'Bei einem Shard antwortet keine Mehrheit, daher kann Schreiben scheitern. Neu starten oder das Netz prüfen.'
      : spare === 0
        ? 'Fällt noch einer aus, ist Schreiben nicht mehr möglich. Neu starten oder ersetzen.'
        : `Lesen und Schreiben gehen weiter. ${spare} weitere dürfen ausfallen.`,
  ],
  NodeNotReady: ({ subject }) => [
    `Knoten ${subject} ist nicht bereit`,
    'Beim Starten, Beitreten und Beenden ist das normal. Hält es an, hilft das Log des Knotens.',
  ],
  ProcessDown: ({ subject, value }) => [
    `Von den Sitzungsprozessen des Knotens ${subject} antworten nur ${value}`,
    'Ein beendeter Prozess wird automatisch ersetzt. Den Grund nennt das Log des Knotens.',
  ],
  ReplicationLag: ({ subject, value }) => [
    `Knoten ${subject} hängt ${value} s zurück`,
    'Er holt automatisch auf. Konsistente Lesezugriffe auf diesem Knoten warten so lange.',
  ],
  DiskStalled: ({ subject }) => [
    `Der Datenträger von Knoten ${subject} antwortet nicht`,
    'Der Knoten lehnt Anweisungen ab. Den Datenträger oder das Volume prüfen.',
  ],
  DiskSlow: ({ subject, value }) => [
    `Der Datenträger von Knoten ${subject} braucht ${value} ms zum Schreiben`,
    'Der Knoten überlässt die Leader-Rolle den schnelleren, kann aber zurückfallen. Den Datenträger oder das Volume prüfen.',
  ],
  DiskFilling: ({ subject, value }) => [
    `Der Datenträger von Knoten ${subject} ist zu ${value} % voll`,
    'Ist er voll, scheitert das Schreiben. Vergrößern, einen Knoten hinzufügen oder Daten löschen.',
  ],
  ClockOffset: ({ subject, value }) => [
    `Die Uhr von Knoten ${subject} weicht um ${value.toLocaleString('de')} s ab`,
    'Der Knoten arbeitet mit der Clusterzeit weiter. Die Zeitsynchronisation (NTP) des Rechners prüfen.',
  ],
  DataDamaged: ({ subject }) => [
    `Knoten ${subject} hat beschädigte Dateien`,
    '"themisdb doctor" zeigt Administratoren, welche Daten betroffen sind.',
  ],
  RetentionHeld: ({ subject }) => [
    `Knoten ${subject} löscht abgelaufene Daten vorerst nicht`,
    'Das folgt auf eine Ausfallzeit oder einen Sprung der Uhr. Stimmt die Zeit, "themisdb clock confirm" ausführen.',
  ],
  CertificateExpiringSoon: ({ subject, value }) => [
    expiryFinding(`Knoten ${subject}`, value).title.de,
    'Es lässt sich mit "themisdb secure --in ORDNER --renew" erneuern.',
  ],
  MixedVersions: ({ subject }) => [
    'Die Knoten laufen in verschiedenen Versionen',
    `${subject}. Während einer Aktualisierung in Ordnung; danach alle auf die neueste bringen.`,
  ],
};

/** The state that the headline shows. Nothing is fine until all checks have current results. */
export function verdictOf(
  isKnown: boolean,
  findings: readonly Finding[],
): Finding['state'] | 'fine' | 'unknown' {
  if (findings.some(({ state }) => state === 'broken')) return 'broken';
  if (findings.length > 0) return 'attention';
  return isKnown ? 'fine' : 'unknown';
}

export function expiryFinding(holder: string, daysLeft: number): Finding {
  const days = Math.floor(daysLeft);
  return {
    check: 'CertificateExpiringSoon',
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
