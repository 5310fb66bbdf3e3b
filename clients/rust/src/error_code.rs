// Made from packages/protocol/src/errors.ts by
// UPDATE_DOCS=1 npx vitest run packages/server/src/reference

use crate::error::ErrorKind;

/// Every error a client can meet. Codes are stable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorCode {
    /// The request is malformed; the message says where.
    BadRequest,
    /// The body is not valid JSON (RFC 8259); the position is given.
    BadJson,
    /// The text is not well-formed UTF-8, or holds a lone surrogate.
    BadUtf8,
    /// A number is past the doubles, or an integer beyond 64 bits that would lose digits; send it
    /// as a string.
    NumberOutOfRange,
    /// An object names the same attribute twice.
    DuplicateAttribute,
    /// The request has a field the route does not know.
    UnknownField,
    /// A field has a value of the wrong type or outside its limits.
    InvalidField,
    /// The content type is not one the route reads.
    UnsupportedMediaType,
    /// None of the formats asked for can be produced.
    NotAcceptable,
    /// The body is larger than the limit.
    BodyTooLarge,
    /// A document or request goes beyond a limit named in the message.
    LimitExceeded,
    /// No such route.
    RouteNotFound,
    /// The route does not take this method.
    MethodNotAllowed,
    /// The request did not finish within its deadline.
    RequestTimeout,
    /// The caller gave the request up before it was finished.
    RequestCancelled,
    /// Too much work at once; try again after the given time.
    TooManyRequests,
    /// The request came by a host name or origin this server does not answer to.
    HostNotAllowed,
    /// The request has no valid credentials: log in again, or send an API key that exists and has
    /// not expired.
    Unauthenticated,
    /// The caller may not do this; the message names the permission that is missing.
    PermissionDenied,
    /// A secured cluster is changed only by requests that an operator has signed.
    SignatureRequired,
    /// The signature does not fit the request, is too old, or its certificate does not count.
    SignatureInvalid,
    /// The certificate of the operator lacks a capability; the message names it.
    CapabilityDenied,
    /// This signed order was accepted before, and is not carried out again.
    OrderRepeated,
    /// No user or API key of this name.
    UserNotFound,
    /// A user of this name exists.
    UserExists,
    /// No role of this name.
    RoleNotFound,
    /// A role cannot be removed while a user or an API key has it.
    RoleInUse,
    /// Without this user nobody could manage users any more; make another administrator first.
    LastAdmin,
    /// Not a URN of the form urn:themis:{model}:{namespace}:{collection}:{uuid}.
    InvalidUrn,
    /// A name does not follow the naming rules.
    InvalidName,
    /// A _key must be a string of 1 to 254 bytes.
    InvalidKey,
    /// The URN names another model than the collection has.
    ModelMismatch,
    /// No such namespace.
    NamespaceNotFound,
    /// The entity belongs to another namespace than the request.
    NamespaceMismatch,
    /// No such collection in the namespace.
    CollectionNotFound,
    /// A document must be an object.
    InvalidDocument,
    /// A point of a time series needs a time in milliseconds, a finite number as value, and tags
    /// that are strings, numbers or booleans.
    InvalidPoint,
    /// The point is older than the collection keeps points.
    PointTooOld,
    /// A collection of that name exists already.
    CollectionExists,
    /// No such named graph in the namespace.
    GraphNotFound,
    /// A graph of that name with another definition exists already.
    GraphExists,
    /// The definition of the graph is wrong; the message says where.
    InvalidGraph,
    /// A vector is not what it has to be: an array of finite numbers, as many as the index says,
    /// and for cosine not all zero.
    InvalidVector,
    /// An index is still being loaded into memory after a start, and the search has waited ten
    /// seconds for it. The details say how far it is.
    IndexLoading,
    /// An index that lives in memory has no room for all entities, so it answers no searches.
    IndexOverMemory,
    /// No such index.
    IndexNotFound,
    /// An index of that name with another definition exists already.
    IndexExists,
    /// The index definition is wrong or of an unsupported kind.
    InvalidIndex,
    /// No such named analyzer in the namespace.
    AnalyzerNotFound,
    /// An analyzer of that name with another definition exists already.
    AnalyzerExists,
    /// There is no such analyzer of texts, or its definition is wrong; the message says which
    /// there are.
    InvalidAnalyzer,
    /// No entity with that key.
    EntityNotFound,
    /// An entity with that _key exists already.
    KeyExists,
    /// Another entity has the same value in a unique index.
    UniqueViolation,
    /// If-Match, If-None-Match or _rev does not fit the current version.
    PreconditionFailed,
    /// A system attribute (_key, _id, _rev, _urn) cannot be changed.
    ImmutableAttribute,
    /// An edge needs _from and _to of the form collection/key, in collections that its named
    /// graph connects.
    InvalidEdge,
    /// The document does not follow the schema of its collection.
    SchemaViolation,
    /// The schema itself is wrong or uses an unsupported keyword.
    InvalidSchema,
    /// A foreign key would point to nothing, or what is removed is still referenced.
    ForeignKeyViolation,
    /// Another transaction changed what this one read or wrote; run it again.
    WriteConflict,
    /// No such open transaction: it ended, expired or never was.
    TransactionNotFound,
    /// The transaction was already committed or rolled back.
    TransactionEnded,
    /// The node that held the transaction is gone or leads no more: nothing of it was done; begin
    /// it again.
    TransactionLost,
    /// The transaction holds more writes than allowed; split it.
    TransactionTooLarge,
    /// The idempotency key was used before with another request.
    IdempotencyMismatch,
    /// The moment asked for is before the start of retained history.
    SnapshotTooOld,
    /// The moment asked for has not happened yet.
    SnapshotInFuture,
    /// The changes after that token are no longer kept; read the data anew.
    ChangesTrimmed,
    /// The node does not lead the shard and the write was not done; try again, or ask the leader
    /// named.
    NotLeader,
    /// No leader of the shard could be reached in time; the request had no effect and may be
    /// repeated.
    NoLeader,
    /// The metadata store failed or did not answer in time. Data is still served; changes of the
    /// topology have to wait.
    MetadataUnavailable,
    /// The change of members would leave too few replicas, names an unknown one, or another is
    /// under way.
    MemberChangeRefused,
    /// Ranges of tokens cannot move like that: a shard is unknown, others are still moving, or a
    /// node is full or does not answer.
    MoveRefused,
    /// There is no job with this number; the last twenty are kept.
    JobNotFound,
    /// The metadata store was emptied or set back, or belongs to another cluster. Data is served,
    /// but the cluster cannot be changed.
    MetadataMismatch,
    /// The node lost its disk or was started on another one; remove it from the cluster and add
    /// it again.
    ReplicaForgotten,
    /// The state a replica wanted to fetch is not held any more; it asks for another.
    SnapshotGone,
    /// The write may or may not have happened; read before writing again, or use an idempotency
    /// key.
    UnknownOutcome,
    /// The query text is not AQL; the position is given.
    AqlParse,
    /// The query is empty.
    AqlEmpty,
    /// The query nests deeper or is longer than allowed.
    AqlTooDeep,
    /// A number in the query, or a result, is past what numbers can be.
    AqlNumberOutOfRange,
    /// A name is neither a variable in scope nor a collection.
    AqlUnknownVariable,
    /// A variable of that name is in scope already.
    AqlVariableRedeclared,
    /// A collection stands where a value is needed.
    AqlCollectionInExpression,
    /// FOR was given something that is neither a collection nor an array, or a function no array.
    AqlArrayExpected,
    /// No such function.
    AqlUnknownFunction,
    /// A function was called with a wrong number of arguments.
    AqlFunctionArguments,
    /// AGGREGATE was given something that is no aggregate function.
    AqlInvalidAggregate,
    /// A bind parameter of the query has no value.
    AqlBindMissing,
    /// A value was given for a bind parameter the query does not have.
    AqlBindUnused,
    /// A bind parameter has a value of the wrong type for its place.
    AqlBindType,
    /// A clause, option or function got a value it cannot work with.
    AqlInvalidArgument,
    /// A clause has an option it does not know or of the wrong type.
    AqlInvalidOption,
    /// A query reads a collection after having modified it; split the query.
    AqlAccessAfterModification,
    /// A collection is of the wrong type for this use.
    AqlCollectionType,
    /// The index forced by a hint cannot be used here.
    AqlIndexHint,
    /// A warning was raised while failOnWarning is set.
    AqlWarning,
    /// The regular expression is malformed or uses an unsupported construct.
    AqlInvalidRegex,
    /// Division by zero.
    AqlDivisionByZero,
    /// A function got an argument of a type or value it cannot work with.
    AqlInvalidArgumentType,
    /// A calculation met a value that is no number.
    AqlInvalidArithmetic,
    /// Not a date: an ISO 8601 string or milliseconds, in the years 0000 to 9999.
    AqlInvalidDate,
    /// The query called WARN() with a condition that did not hold.
    AqlUserWarning,
    /// The query called FAIL() or an ASSERT() did not hold.
    AqlFail,
    /// Understood, but not supported by this version.
    NotImplemented,
    /// The query ran longer than maxRuntime.
    QueryTimeout,
    /// The query needed more memory than memoryLimit.
    QueryMemory,
    /// The query produced more rows than maxRows.
    QueryRows,
    /// The query was killed.
    QueryKilled,
    /// No running query with that id.
    QueryNotFound,
    /// No such cursor: it was read to the end, expired or never was.
    CursorNotFound,
    /// The node that held the cursor is gone or was started anew; run the query again.
    CursorLost,
    /// Another request is reading this cursor.
    CursorBusy,
    /// A file named by the caller does not exist.
    FileNotFound,
    /// No space left on the device: writes are refused, reads go on.
    DiskFull,
    /// The operating system reported an input/output error.
    DiskIo,
    /// The write-ahead log is damaged before its end; file and offset are given.
    LogCorrupt,
    /// A stored record failed its checksum.
    DataCorrupt,
    /// Attributes are encrypted, and this server has no key for them: see the setting
    /// `encryptionKeys`.
    EncryptionKeyMissing,
    /// The keys of the namespace were destroyed, so its encrypted attributes are lost.
    EncryptionKeyDestroyed,
    /// The data folder was written by a newer version.
    FormatUnknown,
    /// Another process has the data folder open.
    DataLocked,
    /// The store stopped after a fatal error and must be restarted.
    StoreFailed,
    /// The server is stopping; try another or later.
    ShuttingDown,
    /// A folder that has to be empty is not; nothing was written.
    FolderNotEmpty,
    /// A part of a backup is not what was written: restore from another copy.
    BackupDamaged,
    /// A configuration value is wrong; its source is named.
    ConfigInvalid,
    /// Without certificates the server listens on loopback only; `themisdb secure` makes them.
    UnsafeBind,
    /// The server could not be reached or closed the connection.
    ConnectionFailed,
    /// Two nodes do not understand each other (version, cluster or damaged frames):
    /// details.reason says which.
    ProtocolError,
    /// A defect in the server; the log holds the request id.
    Internal,
    /// A code of a newer server; [`Error::code_text`](crate::Error::code_text) has it.
    Unknown,
}

/// Code, text, kind, and whether the same call may succeed later.
#[rustfmt::skip]
pub(crate) const CATALOGUE: &[(ErrorCode, &str, ErrorKind, bool)] = &[
    (ErrorCode::BadRequest, "BAD_REQUEST", ErrorKind::Invalid, false),
    (ErrorCode::BadJson, "BAD_JSON", ErrorKind::Invalid, false),
    (ErrorCode::BadUtf8, "BAD_UTF8", ErrorKind::Invalid, false),
    (ErrorCode::NumberOutOfRange, "NUMBER_OUT_OF_RANGE", ErrorKind::Invalid, false),
    (ErrorCode::DuplicateAttribute, "DUPLICATE_ATTRIBUTE", ErrorKind::Invalid, false),
    (ErrorCode::UnknownField, "UNKNOWN_FIELD", ErrorKind::Invalid, false),
    (ErrorCode::InvalidField, "INVALID_FIELD", ErrorKind::Invalid, false),
    (ErrorCode::UnsupportedMediaType, "UNSUPPORTED_MEDIA_TYPE", ErrorKind::Invalid, false),
    (ErrorCode::NotAcceptable, "NOT_ACCEPTABLE", ErrorKind::Invalid, false),
    (ErrorCode::BodyTooLarge, "BODY_TOO_LARGE", ErrorKind::Exhausted, false),
    (ErrorCode::LimitExceeded, "LIMIT_EXCEEDED", ErrorKind::Invalid, false),
    (ErrorCode::RouteNotFound, "ROUTE_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::MethodNotAllowed, "METHOD_NOT_ALLOWED", ErrorKind::Invalid, false),
    (ErrorCode::RequestTimeout, "REQUEST_TIMEOUT", ErrorKind::Timeout, true),
    (ErrorCode::RequestCancelled, "REQUEST_CANCELLED", ErrorKind::Conflict, false),
    (ErrorCode::TooManyRequests, "TOO_MANY_REQUESTS", ErrorKind::Exhausted, true),
    (ErrorCode::HostNotAllowed, "HOST_NOT_ALLOWED", ErrorKind::Denied, false),
    (ErrorCode::Unauthenticated, "UNAUTHENTICATED", ErrorKind::Denied, false),
    (ErrorCode::PermissionDenied, "PERMISSION_DENIED", ErrorKind::Denied, false),
    (ErrorCode::SignatureRequired, "SIGNATURE_REQUIRED", ErrorKind::Denied, false),
    (ErrorCode::SignatureInvalid, "SIGNATURE_INVALID", ErrorKind::Denied, false),
    (ErrorCode::CapabilityDenied, "CAPABILITY_DENIED", ErrorKind::Denied, false),
    (ErrorCode::OrderRepeated, "ORDER_REPEATED", ErrorKind::Conflict, false),
    (ErrorCode::UserNotFound, "USER_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::UserExists, "USER_EXISTS", ErrorKind::Conflict, false),
    (ErrorCode::RoleNotFound, "ROLE_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::RoleInUse, "ROLE_IN_USE", ErrorKind::Conflict, false),
    (ErrorCode::LastAdmin, "LAST_ADMIN", ErrorKind::Conflict, false),
    (ErrorCode::InvalidUrn, "INVALID_URN", ErrorKind::Invalid, false),
    (ErrorCode::InvalidName, "INVALID_NAME", ErrorKind::Invalid, false),
    (ErrorCode::InvalidKey, "INVALID_KEY", ErrorKind::Invalid, false),
    (ErrorCode::ModelMismatch, "MODEL_MISMATCH", ErrorKind::Invalid, false),
    (ErrorCode::NamespaceNotFound, "NAMESPACE_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::NamespaceMismatch, "NAMESPACE_MISMATCH", ErrorKind::Denied, false),
    (ErrorCode::CollectionNotFound, "COLLECTION_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::InvalidDocument, "INVALID_DOCUMENT", ErrorKind::Invalid, false),
    (ErrorCode::InvalidPoint, "INVALID_POINT", ErrorKind::Invalid, false),
    (ErrorCode::PointTooOld, "POINT_TOO_OLD", ErrorKind::Invalid, false),
    (ErrorCode::CollectionExists, "COLLECTION_EXISTS", ErrorKind::Conflict, false),
    (ErrorCode::GraphNotFound, "GRAPH_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::GraphExists, "GRAPH_EXISTS", ErrorKind::Conflict, false),
    (ErrorCode::InvalidGraph, "INVALID_GRAPH", ErrorKind::Invalid, false),
    (ErrorCode::InvalidVector, "INVALID_VECTOR", ErrorKind::Invalid, false),
    (ErrorCode::IndexLoading, "INDEX_LOADING", ErrorKind::Unavailable, true),
    (ErrorCode::IndexOverMemory, "INDEX_OVER_MEMORY", ErrorKind::Exhausted, false),
    (ErrorCode::IndexNotFound, "INDEX_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::IndexExists, "INDEX_EXISTS", ErrorKind::Conflict, false),
    (ErrorCode::InvalidIndex, "INVALID_INDEX", ErrorKind::Invalid, false),
    (ErrorCode::AnalyzerNotFound, "ANALYZER_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::AnalyzerExists, "ANALYZER_EXISTS", ErrorKind::Conflict, false),
    (ErrorCode::InvalidAnalyzer, "INVALID_ANALYZER", ErrorKind::Invalid, false),
    (ErrorCode::EntityNotFound, "ENTITY_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::KeyExists, "KEY_EXISTS", ErrorKind::Conflict, false),
    (ErrorCode::UniqueViolation, "UNIQUE_VIOLATION", ErrorKind::Conflict, false),
    (ErrorCode::PreconditionFailed, "PRECONDITION_FAILED", ErrorKind::Conflict, false),
    (ErrorCode::ImmutableAttribute, "IMMUTABLE_ATTRIBUTE", ErrorKind::Invalid, false),
    (ErrorCode::InvalidEdge, "INVALID_EDGE", ErrorKind::Invalid, false),
    (ErrorCode::SchemaViolation, "SCHEMA_VIOLATION", ErrorKind::Invalid, false),
    (ErrorCode::InvalidSchema, "INVALID_SCHEMA", ErrorKind::Invalid, false),
    (ErrorCode::ForeignKeyViolation, "FOREIGN_KEY_VIOLATION", ErrorKind::Conflict, false),
    (ErrorCode::WriteConflict, "WRITE_CONFLICT", ErrorKind::Conflict, true),
    (ErrorCode::TransactionNotFound, "TRANSACTION_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::TransactionEnded, "TRANSACTION_ENDED", ErrorKind::Conflict, false),
    (ErrorCode::TransactionLost, "TRANSACTION_LOST", ErrorKind::Conflict, true),
    (ErrorCode::TransactionTooLarge, "TRANSACTION_TOO_LARGE", ErrorKind::Exhausted, false),
    (ErrorCode::IdempotencyMismatch, "IDEMPOTENCY_MISMATCH", ErrorKind::Conflict, false),
    (ErrorCode::SnapshotTooOld, "SNAPSHOT_TOO_OLD", ErrorKind::Invalid, false),
    (ErrorCode::SnapshotInFuture, "SNAPSHOT_IN_FUTURE", ErrorKind::Invalid, false),
    (ErrorCode::ChangesTrimmed, "CHANGES_TRIMMED", ErrorKind::NotFound, false),
    (ErrorCode::NotLeader, "NOT_LEADER", ErrorKind::Unavailable, true),
    (ErrorCode::NoLeader, "NO_LEADER", ErrorKind::Unavailable, true),
    (ErrorCode::MetadataUnavailable, "METADATA_UNAVAILABLE", ErrorKind::Unavailable, true),
    (ErrorCode::MemberChangeRefused, "MEMBER_CHANGE_REFUSED", ErrorKind::Conflict, false),
    (ErrorCode::MoveRefused, "MOVE_REFUSED", ErrorKind::Conflict, false),
    (ErrorCode::JobNotFound, "JOB_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::MetadataMismatch, "METADATA_MISMATCH", ErrorKind::Conflict, false),
    (ErrorCode::ReplicaForgotten, "REPLICA_FORGOTTEN", ErrorKind::Corruption, false),
    (ErrorCode::SnapshotGone, "SNAPSHOT_GONE", ErrorKind::Unavailable, true),
    (ErrorCode::UnknownOutcome, "UNKNOWN_OUTCOME", ErrorKind::Unavailable, false),
    (ErrorCode::AqlParse, "AQL_PARSE", ErrorKind::Invalid, false),
    (ErrorCode::AqlEmpty, "AQL_EMPTY", ErrorKind::Invalid, false),
    (ErrorCode::AqlTooDeep, "AQL_TOO_DEEP", ErrorKind::Invalid, false),
    (ErrorCode::AqlNumberOutOfRange, "AQL_NUMBER_OUT_OF_RANGE", ErrorKind::Invalid, false),
    (ErrorCode::AqlUnknownVariable, "AQL_UNKNOWN_VARIABLE", ErrorKind::Invalid, false),
    (ErrorCode::AqlVariableRedeclared, "AQL_VARIABLE_REDECLARED", ErrorKind::Invalid, false),
    (ErrorCode::AqlCollectionInExpression, "AQL_COLLECTION_IN_EXPRESSION", ErrorKind::Invalid, false),
    (ErrorCode::AqlArrayExpected, "AQL_ARRAY_EXPECTED", ErrorKind::Invalid, false),
    (ErrorCode::AqlUnknownFunction, "AQL_UNKNOWN_FUNCTION", ErrorKind::Invalid, false),
    (ErrorCode::AqlFunctionArguments, "AQL_FUNCTION_ARGUMENTS", ErrorKind::Invalid, false),
    (ErrorCode::AqlInvalidAggregate, "AQL_INVALID_AGGREGATE", ErrorKind::Invalid, false),
    (ErrorCode::AqlBindMissing, "AQL_BIND_MISSING", ErrorKind::Invalid, false),
    (ErrorCode::AqlBindUnused, "AQL_BIND_UNUSED", ErrorKind::Invalid, false),
    (ErrorCode::AqlBindType, "AQL_BIND_TYPE", ErrorKind::Invalid, false),
    (ErrorCode::AqlInvalidArgument, "AQL_INVALID_ARGUMENT", ErrorKind::Invalid, false),
    (ErrorCode::AqlInvalidOption, "AQL_INVALID_OPTION", ErrorKind::Invalid, false),
    (ErrorCode::AqlAccessAfterModification, "AQL_ACCESS_AFTER_MODIFICATION", ErrorKind::Invalid, false),
    (ErrorCode::AqlCollectionType, "AQL_COLLECTION_TYPE", ErrorKind::Invalid, false),
    (ErrorCode::AqlIndexHint, "AQL_INDEX_HINT", ErrorKind::Invalid, false),
    (ErrorCode::AqlWarning, "AQL_WARNING", ErrorKind::Invalid, false),
    (ErrorCode::AqlInvalidRegex, "AQL_INVALID_REGEX", ErrorKind::Invalid, false),
    (ErrorCode::AqlDivisionByZero, "AQL_DIVISION_BY_ZERO", ErrorKind::Invalid, false),
    (ErrorCode::AqlInvalidArgumentType, "AQL_INVALID_ARGUMENT_TYPE", ErrorKind::Invalid, false),
    (ErrorCode::AqlInvalidArithmetic, "AQL_INVALID_ARITHMETIC", ErrorKind::Invalid, false),
    (ErrorCode::AqlInvalidDate, "AQL_INVALID_DATE", ErrorKind::Invalid, false),
    (ErrorCode::AqlUserWarning, "AQL_USER_WARNING", ErrorKind::Invalid, false),
    (ErrorCode::AqlFail, "AQL_FAIL", ErrorKind::Invalid, false),
    (ErrorCode::NotImplemented, "NOT_IMPLEMENTED", ErrorKind::Unsupported, false),
    (ErrorCode::QueryTimeout, "QUERY_TIMEOUT", ErrorKind::Timeout, false),
    (ErrorCode::QueryMemory, "QUERY_MEMORY", ErrorKind::Exhausted, false),
    (ErrorCode::QueryRows, "QUERY_ROWS", ErrorKind::Exhausted, false),
    (ErrorCode::QueryKilled, "QUERY_KILLED", ErrorKind::Conflict, false),
    (ErrorCode::QueryNotFound, "QUERY_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::CursorNotFound, "CURSOR_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::CursorLost, "CURSOR_LOST", ErrorKind::Conflict, true),
    (ErrorCode::CursorBusy, "CURSOR_BUSY", ErrorKind::Conflict, true),
    (ErrorCode::FileNotFound, "FILE_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::DiskFull, "DISK_FULL", ErrorKind::Exhausted, true),
    (ErrorCode::DiskIo, "DISK_IO", ErrorKind::Internal, false),
    (ErrorCode::LogCorrupt, "LOG_CORRUPT", ErrorKind::Corruption, false),
    (ErrorCode::DataCorrupt, "DATA_CORRUPT", ErrorKind::Corruption, false),
    (ErrorCode::EncryptionKeyMissing, "ENCRYPTION_KEY_MISSING", ErrorKind::Unavailable, false),
    (ErrorCode::EncryptionKeyDestroyed, "ENCRYPTION_KEY_DESTROYED", ErrorKind::NotFound, false),
    (ErrorCode::FormatUnknown, "FORMAT_UNKNOWN", ErrorKind::Unsupported, false),
    (ErrorCode::DataLocked, "DATA_LOCKED", ErrorKind::Unavailable, false),
    (ErrorCode::StoreFailed, "STORE_FAILED", ErrorKind::Unavailable, false),
    (ErrorCode::ShuttingDown, "SHUTTING_DOWN", ErrorKind::Unavailable, true),
    (ErrorCode::FolderNotEmpty, "FOLDER_NOT_EMPTY", ErrorKind::Invalid, false),
    (ErrorCode::BackupDamaged, "BACKUP_DAMAGED", ErrorKind::Corruption, false),
    (ErrorCode::ConfigInvalid, "CONFIG_INVALID", ErrorKind::Invalid, false),
    (ErrorCode::UnsafeBind, "UNSAFE_BIND", ErrorKind::Denied, false),
    (ErrorCode::ConnectionFailed, "CONNECTION_FAILED", ErrorKind::Unavailable, true),
    (ErrorCode::ProtocolError, "PROTOCOL_ERROR", ErrorKind::Unavailable, false),
    (ErrorCode::Internal, "INTERNAL", ErrorKind::Internal, false),
];
