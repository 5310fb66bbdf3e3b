import { isThemisError, type ThemisError } from '@themisdb/client';
import type { Words } from '../words/language.ts';

export interface ErrorFacts {
  readonly code: string;
  readonly message: string;
  readonly requestId: string | undefined;
  readonly position: ThemisError['position'];
  /** What was probably meant. */
  readonly suggestion: string | undefined;
}

export function factsOf(error: unknown): ErrorFacts {
  if (isThemisError(error)) {
    const { requestId, suggestion } = error.details;
    return {
      code: error.code,
      message: withoutDirectionControls(error.message),
      requestId: typeof requestId === 'string' ? requestId : undefined,
      position: error.position,
      suggestion: typeof suggestion === 'string' ? suggestion : undefined,
    };
  }
  const message = error instanceof Error ? error.message : String(error);
  return {
    code: 'CONSOLE',
    message,
    requestId: undefined,
    position: undefined,
    suggestion: undefined,
  };
}

/** A message quotes what was given; a control character in that could turn the rest of the sentence around. */
function withoutDirectionControls(message: string): string {
  return message.replaceAll(
    /\p{Bidi_Control}/gu,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

const titles: Readonly<Record<string, Words<string>>> = {
  AQL_PARSE: { en: 'This is not AQL yet', de: 'Das ist noch kein AQL' },
  AQL_UNKNOWN_FUNCTION: { en: 'There is no such function', de: 'Diese Funktion gibt es nicht' },
  AQL_BIND_MISSING: { en: 'A parameter has no value', de: 'Ein Parameter hat keinen Wert' },
  AQL_BIND_UNUSED: { en: 'A parameter is not used', de: 'Ein Parameter wird nicht benutzt' },
  COLLECTION_NOT_FOUND: { en: 'There is no such collection', de: 'Diese Collection gibt es nicht' },
  COLLECTION_EXISTS: { en: 'That name is taken', de: 'Der Name ist vergeben' },
  CONNECTION_FAILED: { en: 'The server does not answer', de: 'Der Server antwortet nicht' },
  CONSOLE: { en: 'The console made a mistake', de: 'Die Konsole hat einen Fehler gemacht' },
  ENTITY_NOT_FOUND: { en: 'There is no such document', de: 'Dieses Dokument gibt es nicht' },
  NO_LEADER: { en: 'The cluster has no leader now', de: 'Der Cluster hat gerade keinen Leader' },
  PERMISSION_DENIED: { en: 'A right is missing', de: 'Dazu fehlt ein Recht' },
  UNAUTHENTICATED: {
    en: 'The server did not know who was asking',
    de: 'Der Server wusste nicht, wer fragt',
  },
  TOO_MANY_REQUESTS: { en: 'Too many attempts', de: 'Zu viele Versuche' },
  LAST_ADMIN: { en: 'One administrator has to stay', de: 'Ein Administrator muss bleiben' },
  USER_EXISTS: { en: 'That name is taken', de: 'Der Name ist vergeben' },
  MOVE_REFUSED: { en: 'This move is not possible', de: 'Dieser Umzug ist nicht möglich' },
  SIGNATURE_INVALID: { en: 'The signature does not count', de: 'Die Signatur gilt nicht' },
  CAPABILITY_DENIED: {
    en: 'This certificate may not sign that',
    de: 'Dieses Zertifikat darf das nicht signieren',
  },
  PRECONDITION_FAILED: {
    en: 'Somebody else changed this meanwhile',
    de: 'Das wurde inzwischen anderswo geändert',
  },
  QUERY_KILLED: { en: 'The query was stopped', de: 'Die Abfrage wurde angehalten' },
  QUERY_MEMORY: {
    en: 'The query needs too much memory',
    de: 'Die Abfrage braucht zu viel Speicher',
  },
  QUERY_TIMEOUT: { en: 'The query took too long', de: 'Die Abfrage hat zu lange gedauert' },
  REQUEST_TIMEOUT: { en: 'That took too long', de: 'Das hat zu lange gedauert' },
  SCHEMA_VIOLATION: {
    en: 'The collection does not allow this',
    de: 'Die Regeln der Collection lassen das nicht zu',
  },
  UNIQUE_VIOLATION: { en: 'This value is taken', de: 'Diesen Wert gibt es schon' },
  WRITE_CONFLICT: { en: 'Another write came first', de: 'Ein anderes Schreiben kam zuvor' },
};

const otherwise: Words<string> = { en: 'That did not work', de: 'Das ging nicht' };

/** The code picks the words: messages of the server are English, and detail. */
export function errorTitle(code: string): Words<string> {
  return titles[code] ?? otherwise;
}

export function missingRight(permission: string): Words<string> {
  return {
    en: `This needs the right ${permission}. An administrator can give it to you.`,
    de: `Dazu ist das Recht ${permission} nötig. Ein Administrator kann es vergeben.`,
  };
}

/** What stands below the title: the missing right, or else the message of the server. */
export function errorDetail(error: unknown): Words<string> {
  const { code, message } = factsOf(error);
  const permission = isThemisError(error) ? error.details['permission'] : undefined;
  return code === 'PERMISSION_DENIED' && typeof permission === 'string'
    ? missingRight(permission)
    : { en: message, de: message };
}
