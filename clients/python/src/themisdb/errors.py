"""Every error a client can meet: one class a code, below the class of its kind."""

# Made from packages/protocol/src/errors.ts by
# UPDATE_DOCS=1 npx vitest run packages/server/src/reference

from ._error import (
    ConflictError,
    CorruptionError,
    DeniedError,
    ExhaustedError,
    InternalError,
    InvalidError,
    NotFoundError,
    ThemisError,
    TimedOutError,
    UnavailableError,
    UnsupportedError,
)


class BadRequest(InvalidError):
    """The request is malformed; the message says where."""

    code = "BAD_REQUEST"


class BadJson(InvalidError):
    """The body is not valid JSON (RFC 8259); the position is given."""

    code = "BAD_JSON"


class BadUtf8(InvalidError):
    """The text is not well-formed UTF-8, or holds a lone surrogate."""

    code = "BAD_UTF8"


class NumberOutOfRange(InvalidError):
    """A number is past the doubles, or an integer beyond 64 bits that would lose digits; send it
    as a string."""

    code = "NUMBER_OUT_OF_RANGE"


class DuplicateAttribute(InvalidError):
    """An object names the same attribute twice."""

    code = "DUPLICATE_ATTRIBUTE"


class UnknownField(InvalidError):
    """The request has a field the route does not know."""

    code = "UNKNOWN_FIELD"


class InvalidField(InvalidError):
    """A field has a value of the wrong type or outside its limits."""

    code = "INVALID_FIELD"


class UnsupportedMediaType(InvalidError):
    """The content type is not one the route reads."""

    code = "UNSUPPORTED_MEDIA_TYPE"


class NotAcceptable(InvalidError):
    """None of the formats asked for can be produced."""

    code = "NOT_ACCEPTABLE"


class BodyTooLarge(ExhaustedError):
    """The body is larger than the limit."""

    code = "BODY_TOO_LARGE"


class LimitExceeded(InvalidError):
    """A document or request goes beyond a limit named in the message."""

    code = "LIMIT_EXCEEDED"


class RouteNotFound(NotFoundError):
    """No such route."""

    code = "ROUTE_NOT_FOUND"


class MethodNotAllowed(InvalidError):
    """The route does not take this method."""

    code = "METHOD_NOT_ALLOWED"


class RequestTimeout(TimedOutError):
    """The request did not finish within its deadline."""

    code = "REQUEST_TIMEOUT"
    retryable = True


class RequestCancelled(ConflictError):
    """The caller gave the request up before it was finished."""

    code = "REQUEST_CANCELLED"


class TooManyRequests(ExhaustedError):
    """Too much work at once; try again after the given time."""

    code = "TOO_MANY_REQUESTS"
    retryable = True


class HostNotAllowed(DeniedError):
    """The request came by a host name or origin this server does not answer to."""

    code = "HOST_NOT_ALLOWED"


class Unauthenticated(DeniedError):
    """The request has no valid credentials: log in again, or send an API key that exists and has
    not expired."""

    code = "UNAUTHENTICATED"


class PermissionDenied(DeniedError):
    """The caller may not do this; the message names the permission that is missing."""

    code = "PERMISSION_DENIED"


class SignatureRequired(DeniedError):
    """A secured cluster is changed only by requests that an operator has signed."""

    code = "SIGNATURE_REQUIRED"


class SignatureInvalid(DeniedError):
    """The signature does not fit the request, is too old, or its certificate does not count."""

    code = "SIGNATURE_INVALID"


class CapabilityDenied(DeniedError):
    """The certificate of the operator lacks a capability; the message names it."""

    code = "CAPABILITY_DENIED"


class OrderRepeated(ConflictError):
    """This signed order was accepted before, and is not carried out again."""

    code = "ORDER_REPEATED"


class UserNotFound(NotFoundError):
    """No user or API key of this name."""

    code = "USER_NOT_FOUND"


class UserExists(ConflictError):
    """A user of this name exists."""

    code = "USER_EXISTS"


class RoleNotFound(NotFoundError):
    """No role of this name."""

    code = "ROLE_NOT_FOUND"


class RoleInUse(ConflictError):
    """A role cannot be removed while a user or an API key has it."""

    code = "ROLE_IN_USE"


class LastAdmin(ConflictError):
    """Without this user nobody could manage users any more; make another administrator first."""

    code = "LAST_ADMIN"


class InvalidUrn(InvalidError):
    """Not a URN of the form urn:themis:{model}:{namespace}:{collection}:{uuid}."""

    code = "INVALID_URN"


class InvalidName(InvalidError):
    """A name does not follow the naming rules."""

    code = "INVALID_NAME"


class InvalidKey(InvalidError):
    """A _key must be a string of 1 to 254 bytes."""

    code = "INVALID_KEY"


class ModelMismatch(InvalidError):
    """The URN names another model than the collection has."""

    code = "MODEL_MISMATCH"


class NamespaceNotFound(NotFoundError):
    """No such namespace."""

    code = "NAMESPACE_NOT_FOUND"


class NamespaceMismatch(DeniedError):
    """The entity belongs to another namespace than the request."""

    code = "NAMESPACE_MISMATCH"


class CollectionNotFound(NotFoundError):
    """No such collection in the namespace."""

    code = "COLLECTION_NOT_FOUND"


class InvalidDocument(InvalidError):
    """A document must be an object."""

    code = "INVALID_DOCUMENT"


class InvalidPoint(InvalidError):
    """A point of a time series needs a time in milliseconds, a finite number as value, and tags
    that are strings, numbers or booleans."""

    code = "INVALID_POINT"


class PointTooOld(InvalidError):
    """The point is older than the collection keeps points."""

    code = "POINT_TOO_OLD"


class CollectionExists(ConflictError):
    """A collection of that name exists already."""

    code = "COLLECTION_EXISTS"


class GraphNotFound(NotFoundError):
    """No such named graph in the namespace."""

    code = "GRAPH_NOT_FOUND"


class GraphExists(ConflictError):
    """A graph of that name with another definition exists already."""

    code = "GRAPH_EXISTS"


class InvalidGraph(InvalidError):
    """The definition of the graph is wrong; the message says where."""

    code = "INVALID_GRAPH"


class InvalidVector(InvalidError):
    """A vector is not what it has to be: an array of finite numbers, as many as the index says,
    and for cosine not all zero."""

    code = "INVALID_VECTOR"


class IndexLoading(UnavailableError):
    """An index is still being loaded into memory after a start, and the search has waited ten
    seconds for it. The details say how far it is."""

    code = "INDEX_LOADING"
    retryable = True


class IndexOverMemory(ExhaustedError):
    """An index that lives in memory has no room for all entities, so it answers no searches."""

    code = "INDEX_OVER_MEMORY"


class IndexNotFound(NotFoundError):
    """No such index."""

    code = "INDEX_NOT_FOUND"


class IndexExists(ConflictError):
    """An index of that name with another definition exists already."""

    code = "INDEX_EXISTS"


class InvalidIndex(InvalidError):
    """The index definition is wrong or of an unsupported kind."""

    code = "INVALID_INDEX"


class AnalyzerNotFound(NotFoundError):
    """No such named analyzer in the namespace."""

    code = "ANALYZER_NOT_FOUND"


class AnalyzerExists(ConflictError):
    """An analyzer of that name with another definition exists already."""

    code = "ANALYZER_EXISTS"


class InvalidAnalyzer(InvalidError):
    """There is no such analyzer of texts, or its definition is wrong; the message says which
    there are."""

    code = "INVALID_ANALYZER"


class EntityNotFound(NotFoundError):
    """No entity with that key."""

    code = "ENTITY_NOT_FOUND"


class KeyExists(ConflictError):
    """An entity with that _key exists already."""

    code = "KEY_EXISTS"


class UniqueViolation(ConflictError):
    """Another entity has the same value in a unique index."""

    code = "UNIQUE_VIOLATION"


class PreconditionFailed(ConflictError):
    """If-Match, If-None-Match or _rev does not fit the current version."""

    code = "PRECONDITION_FAILED"


class ImmutableAttribute(InvalidError):
    """A system attribute (_key, _id, _rev, _urn) cannot be changed."""

    code = "IMMUTABLE_ATTRIBUTE"


class InvalidEdge(InvalidError):
    """An edge needs _from and _to of the form collection/key, in collections that its named
    graph connects."""

    code = "INVALID_EDGE"


class SchemaViolation(InvalidError):
    """The document does not follow the schema of its collection."""

    code = "SCHEMA_VIOLATION"


class InvalidSchema(InvalidError):
    """The schema itself is wrong or uses an unsupported keyword."""

    code = "INVALID_SCHEMA"


class ForeignKeyViolation(ConflictError):
    """A foreign key would point to nothing, or what is removed is still referenced."""

    code = "FOREIGN_KEY_VIOLATION"


class WriteConflict(ConflictError):
    """Another transaction changed what this one read or wrote; run it again."""

    code = "WRITE_CONFLICT"
    retryable = True


class TransactionNotFound(NotFoundError):
    """No such open transaction: it ended, expired or never was."""

    code = "TRANSACTION_NOT_FOUND"


class TransactionEnded(ConflictError):
    """The transaction was already committed or rolled back."""

    code = "TRANSACTION_ENDED"


class TransactionLost(ConflictError):
    """The node that held the transaction is gone or leads no more: nothing of it was done; begin
    it again."""

    code = "TRANSACTION_LOST"
    retryable = True


class TransactionTooLarge(ExhaustedError):
    """The transaction holds more writes than allowed; split it."""

    code = "TRANSACTION_TOO_LARGE"


class IdempotencyMismatch(ConflictError):
    """The idempotency key was used before with another request."""

    code = "IDEMPOTENCY_MISMATCH"


class SnapshotTooOld(InvalidError):
    """The moment asked for is before the start of retained history."""

    code = "SNAPSHOT_TOO_OLD"


class SnapshotInFuture(InvalidError):
    """The moment asked for has not happened yet."""

    code = "SNAPSHOT_IN_FUTURE"


class ChangesTrimmed(NotFoundError):
    """The changes after that token are no longer kept; read the data anew."""

    code = "CHANGES_TRIMMED"


class NotLeader(UnavailableError):
    """The node does not lead the shard and the write was not done; try again, or ask the leader
    named."""

    code = "NOT_LEADER"
    retryable = True


class NoLeader(UnavailableError):
    """No leader of the shard could be reached in time; the request had no effect and may be
    repeated."""

    code = "NO_LEADER"
    retryable = True


class MetadataUnavailable(UnavailableError):
    """The metadata store failed or did not answer in time. Data is still served; changes of the
    topology have to wait."""

    code = "METADATA_UNAVAILABLE"
    retryable = True


class MemberChangeRefused(ConflictError):
    """The change of members would leave too few replicas, names an unknown one, or another is
    under way."""

    code = "MEMBER_CHANGE_REFUSED"


class MoveRefused(ConflictError):
    """Ranges of tokens cannot move like that: a shard is unknown, others are still moving, or a
    node is full or does not answer."""

    code = "MOVE_REFUSED"


class JobNotFound(NotFoundError):
    """There is no job with this number; the last twenty are kept."""

    code = "JOB_NOT_FOUND"


class MetadataMismatch(ConflictError):
    """The metadata store was emptied or set back, or belongs to another cluster. Data is served,
    but the cluster cannot be changed."""

    code = "METADATA_MISMATCH"


class ReplicaForgotten(CorruptionError):
    """The node lost its disk or was started on another one; remove it from the cluster and add
    it again."""

    code = "REPLICA_FORGOTTEN"


class SnapshotGone(UnavailableError):
    """The state a replica wanted to fetch is not held any more; it asks for another."""

    code = "SNAPSHOT_GONE"
    retryable = True


class UnknownOutcome(UnavailableError):
    """The write may or may not have happened; read before writing again, or use an idempotency
    key."""

    code = "UNKNOWN_OUTCOME"


class AqlParse(InvalidError):
    """The query text is not AQL; the position is given."""

    code = "AQL_PARSE"


class AqlEmpty(InvalidError):
    """The query is empty."""

    code = "AQL_EMPTY"


class AqlTooDeep(InvalidError):
    """The query nests deeper or is longer than allowed."""

    code = "AQL_TOO_DEEP"


class AqlNumberOutOfRange(InvalidError):
    """A number in the query, or a result, is past what numbers can be."""

    code = "AQL_NUMBER_OUT_OF_RANGE"


class AqlUnknownVariable(InvalidError):
    """A name is neither a variable in scope nor a collection."""

    code = "AQL_UNKNOWN_VARIABLE"


class AqlVariableRedeclared(InvalidError):
    """A variable of that name is in scope already."""

    code = "AQL_VARIABLE_REDECLARED"


class AqlCollectionInExpression(InvalidError):
    """A collection stands where a value is needed."""

    code = "AQL_COLLECTION_IN_EXPRESSION"


class AqlArrayExpected(InvalidError):
    """FOR was given something that is neither a collection nor an array, or a function no array."""

    code = "AQL_ARRAY_EXPECTED"


class AqlUnknownFunction(InvalidError):
    """No such function."""

    code = "AQL_UNKNOWN_FUNCTION"


class AqlFunctionArguments(InvalidError):
    """A function was called with a wrong number of arguments."""

    code = "AQL_FUNCTION_ARGUMENTS"


class AqlInvalidAggregate(InvalidError):
    """AGGREGATE was given something that is no aggregate function."""

    code = "AQL_INVALID_AGGREGATE"


class AqlBindMissing(InvalidError):
    """A bind parameter of the query has no value."""

    code = "AQL_BIND_MISSING"


class AqlBindUnused(InvalidError):
    """A value was given for a bind parameter the query does not have."""

    code = "AQL_BIND_UNUSED"


class AqlBindType(InvalidError):
    """A bind parameter has a value of the wrong type for its place."""

    code = "AQL_BIND_TYPE"


class AqlInvalidArgument(InvalidError):
    """A clause, option or function got a value it cannot work with."""

    code = "AQL_INVALID_ARGUMENT"


class AqlInvalidOption(InvalidError):
    """A clause has an option it does not know or of the wrong type."""

    code = "AQL_INVALID_OPTION"


class AqlAccessAfterModification(InvalidError):
    """A query reads a collection after having modified it; split the query."""

    code = "AQL_ACCESS_AFTER_MODIFICATION"


class AqlCollectionType(InvalidError):
    """A collection is of the wrong type for this use."""

    code = "AQL_COLLECTION_TYPE"


class AqlIndexHint(InvalidError):
    """The index forced by a hint cannot be used here."""

    code = "AQL_INDEX_HINT"


class AqlWarning(InvalidError):
    """A warning was raised while failOnWarning is set."""

    code = "AQL_WARNING"


class AqlInvalidRegex(InvalidError):
    """The regular expression is malformed or uses an unsupported construct."""

    code = "AQL_INVALID_REGEX"


class AqlDivisionByZero(InvalidError):
    """Division by zero."""

    code = "AQL_DIVISION_BY_ZERO"


class AqlInvalidArgumentType(InvalidError):
    """A function got an argument of a type or value it cannot work with."""

    code = "AQL_INVALID_ARGUMENT_TYPE"


class AqlInvalidArithmetic(InvalidError):
    """A calculation met a value that is no number."""

    code = "AQL_INVALID_ARITHMETIC"


class AqlInvalidDate(InvalidError):
    """Not a date: an ISO 8601 string or milliseconds, in the years 0000 to 9999."""

    code = "AQL_INVALID_DATE"


class AqlUserWarning(InvalidError):
    """The query called WARN() with a condition that did not hold."""

    code = "AQL_USER_WARNING"


class AqlFail(InvalidError):
    """The query called FAIL() or an ASSERT() did not hold."""

    code = "AQL_FAIL"


class NotImplemented(UnsupportedError):
    """Understood, but not supported by this version."""

    code = "NOT_IMPLEMENTED"


class QueryTimeout(TimedOutError):
    """The query ran longer than maxRuntime."""

    code = "QUERY_TIMEOUT"


class QueryMemory(ExhaustedError):
    """The query needed more memory than memoryLimit."""

    code = "QUERY_MEMORY"


class QueryRows(ExhaustedError):
    """The query produced more rows than maxRows."""

    code = "QUERY_ROWS"


class QueryKilled(ConflictError):
    """The query was killed."""

    code = "QUERY_KILLED"


class QueryNotFound(NotFoundError):
    """No running query with that id."""

    code = "QUERY_NOT_FOUND"


class CursorNotFound(NotFoundError):
    """No such cursor: it was read to the end, expired or never was."""

    code = "CURSOR_NOT_FOUND"


class CursorLost(ConflictError):
    """The node that held the cursor is gone or was started anew; run the query again."""

    code = "CURSOR_LOST"
    retryable = True


class CursorBusy(ConflictError):
    """Another request is reading this cursor."""

    code = "CURSOR_BUSY"
    retryable = True


class FileNotFound(NotFoundError):
    """A file named by the caller does not exist."""

    code = "FILE_NOT_FOUND"


class DiskFull(ExhaustedError):
    """No space left on the device: writes are refused, reads go on."""

    code = "DISK_FULL"
    retryable = True


class DiskIo(InternalError):
    """The operating system reported an input/output error."""

    code = "DISK_IO"


class LogCorrupt(CorruptionError):
    """The write-ahead log is damaged before its end; file and offset are given."""

    code = "LOG_CORRUPT"


class DataCorrupt(CorruptionError):
    """A stored record failed its checksum."""

    code = "DATA_CORRUPT"


class EncryptionKeyMissing(UnavailableError):
    """Attributes are encrypted, and this server has no key for them: see the setting
    `encryptionKeys`."""

    code = "ENCRYPTION_KEY_MISSING"


class EncryptionKeyDestroyed(NotFoundError):
    """The keys of the namespace were destroyed, so its encrypted attributes are lost."""

    code = "ENCRYPTION_KEY_DESTROYED"


class FormatUnknown(UnsupportedError):
    """The data folder was written by a newer version."""

    code = "FORMAT_UNKNOWN"


class DataLocked(UnavailableError):
    """Another process has the data folder open."""

    code = "DATA_LOCKED"


class StoreFailed(UnavailableError):
    """The store stopped after a fatal error and must be restarted."""

    code = "STORE_FAILED"


class ShuttingDown(UnavailableError):
    """The server is stopping; try another or later."""

    code = "SHUTTING_DOWN"
    retryable = True


class FolderNotEmpty(InvalidError):
    """A folder that has to be empty is not; nothing was written."""

    code = "FOLDER_NOT_EMPTY"


class BackupDamaged(CorruptionError):
    """A part of a backup is not what was written: restore from another copy."""

    code = "BACKUP_DAMAGED"


class ConfigInvalid(InvalidError):
    """A configuration value is wrong; its source is named."""

    code = "CONFIG_INVALID"


class UnsafeBind(DeniedError):
    """Without certificates the server listens on loopback only; `themisdb secure` makes them."""

    code = "UNSAFE_BIND"


class ConnectionFailed(UnavailableError):
    """The server could not be reached or closed the connection."""

    code = "CONNECTION_FAILED"
    retryable = True


class ProtocolError(UnavailableError):
    """Two nodes do not understand each other (version, cluster or damaged frames):
    details.reason says which."""

    code = "PROTOCOL_ERROR"


class Internal(InternalError):
    """A defect in the server; the log holds the request id."""

    code = "INTERNAL"


_classes: tuple[type[ThemisError], ...] = (
    BadRequest,
    BadJson,
    BadUtf8,
    NumberOutOfRange,
    DuplicateAttribute,
    UnknownField,
    InvalidField,
    UnsupportedMediaType,
    NotAcceptable,
    BodyTooLarge,
    LimitExceeded,
    RouteNotFound,
    MethodNotAllowed,
    RequestTimeout,
    RequestCancelled,
    TooManyRequests,
    HostNotAllowed,
    Unauthenticated,
    PermissionDenied,
    SignatureRequired,
    SignatureInvalid,
    CapabilityDenied,
    OrderRepeated,
    UserNotFound,
    UserExists,
    RoleNotFound,
    RoleInUse,
    LastAdmin,
    InvalidUrn,
    InvalidName,
    InvalidKey,
    ModelMismatch,
    NamespaceNotFound,
    NamespaceMismatch,
    CollectionNotFound,
    InvalidDocument,
    InvalidPoint,
    PointTooOld,
    CollectionExists,
    GraphNotFound,
    GraphExists,
    InvalidGraph,
    InvalidVector,
    IndexLoading,
    IndexOverMemory,
    IndexNotFound,
    IndexExists,
    InvalidIndex,
    AnalyzerNotFound,
    AnalyzerExists,
    InvalidAnalyzer,
    EntityNotFound,
    KeyExists,
    UniqueViolation,
    PreconditionFailed,
    ImmutableAttribute,
    InvalidEdge,
    SchemaViolation,
    InvalidSchema,
    ForeignKeyViolation,
    WriteConflict,
    TransactionNotFound,
    TransactionEnded,
    TransactionLost,
    TransactionTooLarge,
    IdempotencyMismatch,
    SnapshotTooOld,
    SnapshotInFuture,
    ChangesTrimmed,
    NotLeader,
    NoLeader,
    MetadataUnavailable,
    MemberChangeRefused,
    MoveRefused,
    JobNotFound,
    MetadataMismatch,
    ReplicaForgotten,
    SnapshotGone,
    UnknownOutcome,
    AqlParse,
    AqlEmpty,
    AqlTooDeep,
    AqlNumberOutOfRange,
    AqlUnknownVariable,
    AqlVariableRedeclared,
    AqlCollectionInExpression,
    AqlArrayExpected,
    AqlUnknownFunction,
    AqlFunctionArguments,
    AqlInvalidAggregate,
    AqlBindMissing,
    AqlBindUnused,
    AqlBindType,
    AqlInvalidArgument,
    AqlInvalidOption,
    AqlAccessAfterModification,
    AqlCollectionType,
    AqlIndexHint,
    AqlWarning,
    AqlInvalidRegex,
    AqlDivisionByZero,
    AqlInvalidArgumentType,
    AqlInvalidArithmetic,
    AqlInvalidDate,
    AqlUserWarning,
    AqlFail,
    NotImplemented,
    QueryTimeout,
    QueryMemory,
    QueryRows,
    QueryKilled,
    QueryNotFound,
    CursorNotFound,
    CursorLost,
    CursorBusy,
    FileNotFound,
    DiskFull,
    DiskIo,
    LogCorrupt,
    DataCorrupt,
    EncryptionKeyMissing,
    EncryptionKeyDestroyed,
    FormatUnknown,
    DataLocked,
    StoreFailed,
    ShuttingDown,
    FolderNotEmpty,
    BackupDamaged,
    ConfigInvalid,
    UnsafeBind,
    ConnectionFailed,
    ProtocolError,
    Internal,
)

__all__ = [
    "AnalyzerExists",
    "AnalyzerNotFound",
    "AqlAccessAfterModification",
    "AqlArrayExpected",
    "AqlBindMissing",
    "AqlBindType",
    "AqlBindUnused",
    "AqlCollectionInExpression",
    "AqlCollectionType",
    "AqlDivisionByZero",
    "AqlEmpty",
    "AqlFail",
    "AqlFunctionArguments",
    "AqlIndexHint",
    "AqlInvalidAggregate",
    "AqlInvalidArgument",
    "AqlInvalidArgumentType",
    "AqlInvalidArithmetic",
    "AqlInvalidDate",
    "AqlInvalidOption",
    "AqlInvalidRegex",
    "AqlNumberOutOfRange",
    "AqlParse",
    "AqlTooDeep",
    "AqlUnknownFunction",
    "AqlUnknownVariable",
    "AqlUserWarning",
    "AqlVariableRedeclared",
    "AqlWarning",
    "BackupDamaged",
    "BadJson",
    "BadRequest",
    "BadUtf8",
    "BodyTooLarge",
    "CapabilityDenied",
    "ChangesTrimmed",
    "CollectionExists",
    "CollectionNotFound",
    "ConfigInvalid",
    "ConflictError",
    "ConnectionFailed",
    "CorruptionError",
    "CursorBusy",
    "CursorLost",
    "CursorNotFound",
    "DataCorrupt",
    "DataLocked",
    "DeniedError",
    "DiskFull",
    "DiskIo",
    "DuplicateAttribute",
    "EncryptionKeyDestroyed",
    "EncryptionKeyMissing",
    "EntityNotFound",
    "ExhaustedError",
    "FileNotFound",
    "FolderNotEmpty",
    "ForeignKeyViolation",
    "FormatUnknown",
    "GraphExists",
    "GraphNotFound",
    "HostNotAllowed",
    "IdempotencyMismatch",
    "ImmutableAttribute",
    "IndexExists",
    "IndexLoading",
    "IndexNotFound",
    "IndexOverMemory",
    "Internal",
    "InternalError",
    "InvalidAnalyzer",
    "InvalidDocument",
    "InvalidEdge",
    "InvalidError",
    "InvalidField",
    "InvalidGraph",
    "InvalidIndex",
    "InvalidKey",
    "InvalidName",
    "InvalidPoint",
    "InvalidSchema",
    "InvalidUrn",
    "InvalidVector",
    "JobNotFound",
    "KeyExists",
    "LastAdmin",
    "LimitExceeded",
    "LogCorrupt",
    "MemberChangeRefused",
    "MetadataMismatch",
    "MetadataUnavailable",
    "MethodNotAllowed",
    "ModelMismatch",
    "MoveRefused",
    "NamespaceMismatch",
    "NamespaceNotFound",
    "NoLeader",
    "NotAcceptable",
    "NotFoundError",
    "NotImplemented",
    "NotLeader",
    "NumberOutOfRange",
    "OrderRepeated",
    "PermissionDenied",
    "PointTooOld",
    "PreconditionFailed",
    "ProtocolError",
    "QueryKilled",
    "QueryMemory",
    "QueryNotFound",
    "QueryRows",
    "QueryTimeout",
    "ReplicaForgotten",
    "RequestCancelled",
    "RequestTimeout",
    "RoleInUse",
    "RoleNotFound",
    "RouteNotFound",
    "SchemaViolation",
    "ShuttingDown",
    "SignatureInvalid",
    "SignatureRequired",
    "SnapshotGone",
    "SnapshotInFuture",
    "SnapshotTooOld",
    "StoreFailed",
    "ThemisError",
    "TimedOutError",
    "TooManyRequests",
    "TransactionEnded",
    "TransactionLost",
    "TransactionNotFound",
    "TransactionTooLarge",
    "Unauthenticated",
    "UnavailableError",
    "UniqueViolation",
    "UnknownField",
    "UnknownOutcome",
    "UnsafeBind",
    "UnsupportedError",
    "UnsupportedMediaType",
    "UserExists",
    "UserNotFound",
    "WriteConflict",
]

error_classes: dict[str, type[ThemisError]] = {each.code: each for each in _classes}
