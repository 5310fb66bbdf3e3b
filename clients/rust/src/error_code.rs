// Generated from packages/protocol/src/errors.ts by
// UPDATE_DOCS=1 npx vitest run tools/generate

use crate::error::ErrorKind;

/// All ThemisDB error codes. Codes are stable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorCode {
    /// The request is malformed. The message identifies the problem.
    BadRequest,
    /// The body is not valid JSON (RFC 8259). The error includes the position.
    BadJson,
    /// The text is not well-formed UTF-8, or contains a lone surrogate.
    BadUtf8,
    /// A number exceeds the range of a double, or an integer needs more than 64 bits and would
    /// lose digits. Send it as a string.
    NumberOutOfRange,
    /// An object contains the same attribute twice.
    DuplicateAttribute,
    /// The request contains a field that the route does not accept.
    UnknownField,
    /// A field has the wrong type, or its value is out of range.
    InvalidField,
    /// The route does not accept this content type.
    UnsupportedMediaType,
    /// The route cannot produce any of the formats in the Accept header.
    NotAcceptable,
    /// The body exceeds the size limit.
    BodyTooLarge,
    /// A document or request exceeds a limit. The message names the limit.
    LimitExceeded,
    /// No route matches the path.
    RouteNotFound,
    /// The route does not support this HTTP method.
    MethodNotAllowed,
    /// The request did not finish within its deadline.
    RequestTimeout,
    /// The client cancelled the request before it finished.
    RequestCancelled,
    /// The server is overloaded or a rate limit was reached. Retry after the given delay.
    TooManyRequests,
    /// The server does not allow the host name or origin of the request. See the settings `hosts`
    /// and `origins`.
    HostNotAllowed,
    /// The request has no valid credentials. Log in again, or send a valid API key.
    Unauthenticated,
    /// The caller lacks a required permission. The message names it.
    PermissionDenied,
    /// A request that changes a secured cluster must be signed by an operator.
    SignatureRequired,
    /// The signature does not match the request, has expired, or was made with an untrusted
    /// certificate.
    SignatureInvalid,
    /// The operator certificate lacks a required capability. The message names it.
    CapabilityDenied,
    /// This signed request was already accepted and will not be executed again.
    RequestReplayed,
    /// The user or API key does not exist.
    UserNotFound,
    /// A user with this name already exists.
    UserExists,
    /// The role does not exist.
    RoleNotFound,
    /// A role cannot be removed while it is granted to a user or an API key, nor a user who has
    /// objects or privileges in SQL.
    RoleInUse,
    /// A revocation is committed, but a node that is cut off may still apply the old rights.
    RevocationIncomplete,
    /// The change would leave no user who can manage users. Create another administrator first.
    LastAdmin,
    /// The value is not a URN of the form urn:themis:{model}:{namespace}:{collection}:{uuid}.
    InvalidUrn,
    /// A name does not follow the naming rules.
    InvalidName,
    /// A _key must be a string of 1 to 254 bytes.
    InvalidKey,
    /// The value of a shard key must be a string or an integer of 1 to 128 bytes, and the _key
    /// must begin with that value.
    InvalidShardKey,
    /// The model in the URN differs from the model of the collection.
    ModelMismatch,
    /// The namespace does not exist.
    NamespaceNotFound,
    /// The entity is not in the namespace of the request.
    NamespaceMismatch,
    /// The collection does not exist in this namespace.
    CollectionNotFound,
    /// A document must be an object.
    InvalidDocument,
    /// A time series point needs a time in milliseconds, a finite numeric value, and tags that
    /// are strings, numbers or booleans.
    InvalidPoint,
    /// The point is older than the retention period of the collection.
    PointTooOld,
    /// A collection with this name already exists.
    CollectionExists,
    /// The named graph does not exist in this namespace.
    GraphNotFound,
    /// A graph with this name but a different definition already exists.
    GraphExists,
    /// The graph definition is invalid. The message identifies the problem.
    InvalidGraph,
    /// A vector must be an array of finite numbers whose length is the dimension of the index.
    /// With the cosine metric, a query vector must not be all zeros.
    InvalidVector,
    /// A text or vector index is being built on this replica, because the replica is new or the
    /// index was damaged. A search waits for up to ten seconds. The details report the progress.
    IndexLoading,
    /// The process has no memory left for the latest vectors of an index.
    IndexMemoryExceeded,
    /// The index does not exist.
    IndexNotFound,
    /// An index with this name but a different definition already exists.
    IndexExists,
    /// The index definition is invalid, or the index type is not supported.
    InvalidIndex,
    /// The named analyzer does not exist in this namespace.
    AnalyzerNotFound,
    /// An analyzer with this name but a different definition already exists.
    AnalyzerExists,
    /// The text analyzer is unknown, or its definition is invalid. The message lists the
    /// available analyzers.
    InvalidAnalyzer,
    /// No entity has this key.
    EntityNotFound,
    /// An entity with this _key already exists.
    KeyExists,
    /// Another entity has the same value in a unique index.
    UniqueViolation,
    /// The current version of the entity does not satisfy If-Match, If-None-Match or _rev.
    PreconditionFailed,
    /// A system attribute (_key, _id, _rev, _urn) or a shard key cannot be changed.
    ImmutableAttribute,
    /// An edge needs _from and _to of the form collection/key, and both collections must be
    /// allowed by its named graph.
    InvalidEdge,
    /// The document does not conform to the schema of its collection.
    SchemaViolation,
    /// The schema is invalid or uses an unsupported keyword.
    InvalidSchema,
    /// A collection cannot be dropped, renamed or truncated while another object of SQL, such as
    /// a view or a trigger, depends on it.
    CollectionInUse,
    /// A foreign key refers to a row that does not exist, or the removed data is still
    /// referenced.
    ForeignKeyViolation,
    /// A concurrent transaction changed data that this transaction read or wrote. Retry the
    /// transaction.
    WriteConflict,
    /// The transaction has ended, has expired or never existed.
    TransactionNotFound,
    /// The transaction was already committed or rolled back.
    TransactionEnded,
    /// The node that held the transaction failed or lost its leadership. No changes were
    /// committed. Retry the transaction.
    TransactionLost,
    /// The writes of the transaction exceed the limit. Split it into smaller transactions.
    TransactionTooLarge,
    /// The idempotency key was already used with a different request.
    IdempotencyMismatch,
    /// The shard that would store the idempotency record has no leader, and the request was not
    /// started. Append `@` and `details.ring_token` to the key, and send the request again. Only
    /// a request with `X-Themis-First-Attempt` gets this error, and the SDKs handle it.
    IdempotencyShardDown,
    /// The read timestamp is older than the retained history.
    SnapshotTooOld,
    /// The read timestamp is in the future.
    SnapshotInFuture,
    /// The changes after this resume token are no longer retained. Reload the data and start a
    /// new feed.
    ChangesTrimmed,
    /// This node is not the leader of the shard, and the write was not applied. Retry, or send
    /// the request to the leader named in the error.
    NotLeader,
    /// The leader of the shard could not be reached in time. The request had no effect and can be
    /// retried.
    NoLeader,
    /// The server cannot fetch the keys of the OIDC issuer, so it cannot tell whether the token
    /// is valid.
    IssuerUnavailable,
    /// The metadata store failed or timed out. Data is still served, but the topology cannot be
    /// changed.
    MetadataUnavailable,
    /// The membership change would leave too few replicas or names an unknown replica, or another
    /// change is in progress.
    MemberChangeRefused,
    /// The token ranges cannot be moved: a shard is unknown, another move is in progress, or a
    /// node is full or unreachable.
    MoveRefused,
    /// The cluster is a standby, or a primary that has handed over to its standby. Write to the
    /// primary.
    ReadOnly,
    /// No job has this name or number. Only the last twenty jobs of each type are kept.
    JobNotFound,
    /// The metadata store was emptied or rolled back, or belongs to another cluster. Data is
    /// still served, but the cluster cannot be changed.
    MetadataMismatch,
    /// The node lost its data or was started with a different disk. Remove it from the cluster
    /// and add it again.
    ReplicaDataLost,
    /// The snapshot that a replica requested is no longer available. The replica requests a new
    /// one.
    SnapshotGone,
    /// The write may or may not have been committed. Check the data before retrying, or use an
    /// idempotency key.
    UnknownOutcome,
    /// The query has a syntax error. The error includes the position.
    AqlParse,
    /// The query is empty.
    AqlEmpty,
    /// The query is too long or too deeply nested.
    AqlTooDeep,
    /// A number in the query, or a computed result, is out of range.
    AqlNumberOutOfRange,
    /// A query, an index or a schema change names a column that the relational collection lacks.
    UnknownColumn,
    /// A name is neither a variable in scope nor a collection.
    AqlUnknownVariable,
    /// A variable with this name is already in scope.
    AqlVariableRedeclared,
    /// A collection is used where a value is expected.
    AqlCollectionInExpression,
    /// FOR expects a collection or an array, or a function expects an array.
    AqlArrayExpected,
    /// The function does not exist.
    AqlUnknownFunction,
    /// A function was called with the wrong number of arguments.
    AqlFunctionArguments,
    /// An AGGREGATE expression is not a call of an aggregate function.
    AqlInvalidAggregate,
    /// A bind parameter of the query has no value.
    AqlBindMissing,
    /// A value was supplied for a bind parameter that the query does not use.
    AqlBindUnused,
    /// The value of a bind parameter has the wrong type.
    AqlBindType,
    /// A clause, option or function received an invalid value.
    AqlInvalidArgument,
    /// An option of a clause is unknown or has the wrong type.
    AqlInvalidOption,
    /// The query reads a collection after modifying it. Split it into separate queries.
    AqlAccessAfterModification,
    /// The collection has the wrong type for this operation.
    AqlCollectionType,
    /// The index that a hint forces cannot be used for this query.
    AqlIndexHint,
    /// A warning was raised while failOnWarning is set.
    AqlWarning,
    /// The regular expression is malformed or uses an unsupported construct.
    AqlInvalidRegex,
    /// Division by zero.
    AqlDivisionByZero,
    /// A function argument has an invalid type or value.
    AqlInvalidArgumentType,
    /// An arithmetic operation encountered a value that is not a number.
    AqlInvalidArithmetic,
    /// A date must be an ISO 8601 string or a number of milliseconds, in the years 0000 to 9999.
    AqlInvalidDate,
    /// A value may come from a decimal or timestamp column, and the query does not say how to
    /// treat it.
    AqlAmbiguousType,
    /// The condition of a WARN() call was false.
    AqlUserWarning,
    /// The query called FAIL(), or the condition of an ASSERT() call was false.
    AqlFail,
    /// An SQL statement has a syntax error, a type error or an unknown name. details.sqlstate has
    /// the PostgreSQL error code.
    SqlInvalidStatement,
    /// An SQL statement met a value that it cannot process, as in a division by zero.
    /// details.sqlstate has the PostgreSQL error code.
    SqlInvalidData,
    /// An SQL statement would violate a constraint. details.sqlstate has the PostgreSQL error
    /// code.
    SqlConstraintViolation,
    /// An SQL statement is not allowed in the current state of its transaction or of an object.
    /// details.sqlstate has the PostgreSQL error code.
    SqlInvalidState,
    /// This version does not support the requested feature.
    NotImplemented,
    /// The query ran longer than maxRuntime, or than the setting limits.requestTimeoutMs.
    QueryTimeout,
    /// A GraphQL request has a syntax error, or does not fit the schema.
    GraphqlInvalid,
    /// A live query writes, or calls a function that depends on time or chance.
    InvalidLiveQuery,
    /// The query needed more memory than memoryLimit, or more temporary files than
    /// query.spillBytesMax.
    QueryMemory,
    /// The query produced more rows than maxRows.
    QueryRows,
    /// An SQL script, a procedure or a query with commitEvery stopped after a part of its work
    /// may have been committed.
    QueryIncomplete,
    /// The query was killed.
    QueryKilled,
    /// No running query or SQL session has this id.
    QueryNotFound,
    /// The cursor is exhausted, has expired or never existed.
    CursorNotFound,
    /// The node that held the cursor failed or was restarted. Run the query again.
    CursorLost,
    /// Another request is reading this cursor.
    CursorBusy,
    /// The file does not exist.
    FileNotFound,
    /// The disk is full. Writes that add data are rejected, but reads, backups and drops still
    /// work.
    DiskFull,
    /// The operating system reported an input/output error.
    DiskIo,
    /// The write-ahead log is corrupt before its last record. The error includes the file and
    /// offset.
    LogCorrupt,
    /// Stored data failed its checksum, or its file is missing. Run themisdb doctor.
    DataCorrupt,
    /// This server does not have the key for the encrypted attributes. See the setting
    /// `encryptionKeys`.
    EncryptionKeyMissing,
    /// The keys of the namespace were destroyed, so its encrypted attributes can no longer be
    /// decrypted.
    EncryptionKeyDestroyed,
    /// The data folder has a format that this version cannot read. The message explains how to
    /// proceed.
    FormatUnknown,
    /// The upgrade cannot be finalized yet, because a node is down, is joining, or still runs the
    /// previous release.
    UpgradeRefused,
    /// Another process has the data folder open.
    DataLocked,
    /// The store stopped after a fatal error and must be restarted.
    StoreFailed,
    /// The server is shutting down. Retry later or on another node.
    ShuttingDown,
    /// A restore into the data folder did not finish. Delete the folder and restore again.
    RestoreIncomplete,
    /// The target folder must be empty. Nothing was written.
    FolderNotEmpty,
    /// Part of the backup is corrupt. Restore from another copy.
    BackupCorrupt,
    /// The backup target has no backup, or none from before the requested time.
    BackupNotFound,
    /// The passphrase of a backup is wrong or missing, or one was given for a backup that is not
    /// encrypted.
    BackupKeyMismatch,
    /// The folder or S3 bucket for backups cannot be used. details.reason is denied, full,
    /// unavailable or invalid.
    BackupTargetFailed,
    /// A setting has an invalid value. The message says where it was set.
    ConfigInvalid,
    /// Without certificates, the server listens only on loopback addresses. Create certificates
    /// with `themisdb secure`.
    UnsafeBind,
    /// The server could not be reached or closed the connection.
    ConnectionFailed,
    /// Two nodes cannot communicate because of incompatible versions, different clusters or
    /// corrupt frames. See details.reason.
    ProtocolError,
    /// The request hit a bug in the server. Search the server log for the request id.
    Internal,
    /// A code that only a newer server knows; [`Error::code_text`](crate::Error::code_text) returns its text.
    Unknown,
}

/// Code, text, kind, and whether the same call may succeed later.
#[rustfmt::skip]
pub(crate) const CATALOG: &[(ErrorCode, &str, ErrorKind, bool)] = &[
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
    (ErrorCode::RequestReplayed, "REQUEST_REPLAYED", ErrorKind::Conflict, false),
    (ErrorCode::UserNotFound, "USER_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::UserExists, "USER_EXISTS", ErrorKind::Conflict, false),
    (ErrorCode::RoleNotFound, "ROLE_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::RoleInUse, "ROLE_IN_USE", ErrorKind::Conflict, false),
    (ErrorCode::RevocationIncomplete, "REVOCATION_INCOMPLETE", ErrorKind::Conflict, false),
    (ErrorCode::LastAdmin, "LAST_ADMIN", ErrorKind::Conflict, false),
    (ErrorCode::InvalidUrn, "INVALID_URN", ErrorKind::Invalid, false),
    (ErrorCode::InvalidName, "INVALID_NAME", ErrorKind::Invalid, false),
    (ErrorCode::InvalidKey, "INVALID_KEY", ErrorKind::Invalid, false),
    (ErrorCode::InvalidShardKey, "INVALID_SHARD_KEY", ErrorKind::Invalid, false),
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
    (ErrorCode::IndexMemoryExceeded, "INDEX_MEMORY_EXCEEDED", ErrorKind::Exhausted, false),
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
    (ErrorCode::CollectionInUse, "COLLECTION_IN_USE", ErrorKind::Conflict, false),
    (ErrorCode::ForeignKeyViolation, "FOREIGN_KEY_VIOLATION", ErrorKind::Conflict, false),
    (ErrorCode::WriteConflict, "WRITE_CONFLICT", ErrorKind::Conflict, true),
    (ErrorCode::TransactionNotFound, "TRANSACTION_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::TransactionEnded, "TRANSACTION_ENDED", ErrorKind::Conflict, false),
    (ErrorCode::TransactionLost, "TRANSACTION_LOST", ErrorKind::Conflict, true),
    (ErrorCode::TransactionTooLarge, "TRANSACTION_TOO_LARGE", ErrorKind::Exhausted, false),
    (ErrorCode::IdempotencyMismatch, "IDEMPOTENCY_MISMATCH", ErrorKind::Conflict, false),
    (ErrorCode::IdempotencyShardDown, "IDEMPOTENCY_SHARD_DOWN", ErrorKind::Conflict, false),
    (ErrorCode::SnapshotTooOld, "SNAPSHOT_TOO_OLD", ErrorKind::Invalid, false),
    (ErrorCode::SnapshotInFuture, "SNAPSHOT_IN_FUTURE", ErrorKind::Invalid, false),
    (ErrorCode::ChangesTrimmed, "CHANGES_TRIMMED", ErrorKind::NotFound, false),
    (ErrorCode::NotLeader, "NOT_LEADER", ErrorKind::Unavailable, true),
    (ErrorCode::NoLeader, "NO_LEADER", ErrorKind::Unavailable, true),
    (ErrorCode::IssuerUnavailable, "ISSUER_UNAVAILABLE", ErrorKind::Unavailable, true),
    (ErrorCode::MetadataUnavailable, "METADATA_UNAVAILABLE", ErrorKind::Unavailable, true),
    (ErrorCode::MemberChangeRefused, "MEMBER_CHANGE_REFUSED", ErrorKind::Conflict, false),
    (ErrorCode::MoveRefused, "MOVE_REFUSED", ErrorKind::Conflict, false),
    (ErrorCode::ReadOnly, "READ_ONLY", ErrorKind::Conflict, false),
    (ErrorCode::JobNotFound, "JOB_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::MetadataMismatch, "METADATA_MISMATCH", ErrorKind::Conflict, false),
    (ErrorCode::ReplicaDataLost, "REPLICA_DATA_LOST", ErrorKind::Corruption, false),
    (ErrorCode::SnapshotGone, "SNAPSHOT_GONE", ErrorKind::Unavailable, true),
    (ErrorCode::UnknownOutcome, "UNKNOWN_OUTCOME", ErrorKind::Unavailable, false),
    (ErrorCode::AqlParse, "AQL_PARSE", ErrorKind::Invalid, false),
    (ErrorCode::AqlEmpty, "AQL_EMPTY", ErrorKind::Invalid, false),
    (ErrorCode::AqlTooDeep, "AQL_TOO_DEEP", ErrorKind::Invalid, false),
    (ErrorCode::AqlNumberOutOfRange, "AQL_NUMBER_OUT_OF_RANGE", ErrorKind::Invalid, false),
    (ErrorCode::UnknownColumn, "UNKNOWN_COLUMN", ErrorKind::Invalid, false),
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
    (ErrorCode::AqlAmbiguousType, "AQL_AMBIGUOUS_TYPE", ErrorKind::Invalid, false),
    (ErrorCode::AqlUserWarning, "AQL_USER_WARNING", ErrorKind::Invalid, false),
    (ErrorCode::AqlFail, "AQL_FAIL", ErrorKind::Invalid, false),
    (ErrorCode::SqlInvalidStatement, "SQL_INVALID_STATEMENT", ErrorKind::Invalid, false),
    (ErrorCode::SqlInvalidData, "SQL_INVALID_DATA", ErrorKind::Invalid, false),
    (ErrorCode::SqlConstraintViolation, "SQL_CONSTRAINT_VIOLATION", ErrorKind::Conflict, false),
    (ErrorCode::SqlInvalidState, "SQL_INVALID_STATE", ErrorKind::Conflict, false),
    (ErrorCode::NotImplemented, "NOT_IMPLEMENTED", ErrorKind::Unsupported, false),
    (ErrorCode::QueryTimeout, "QUERY_TIMEOUT", ErrorKind::Timeout, false),
    (ErrorCode::GraphqlInvalid, "GRAPHQL_INVALID", ErrorKind::Invalid, false),
    (ErrorCode::InvalidLiveQuery, "INVALID_LIVE_QUERY", ErrorKind::Invalid, false),
    (ErrorCode::QueryMemory, "QUERY_MEMORY", ErrorKind::Exhausted, false),
    (ErrorCode::QueryRows, "QUERY_ROWS", ErrorKind::Exhausted, false),
    (ErrorCode::QueryIncomplete, "QUERY_INCOMPLETE", ErrorKind::Conflict, false),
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
    (ErrorCode::UpgradeRefused, "UPGRADE_REFUSED", ErrorKind::Conflict, false),
    (ErrorCode::DataLocked, "DATA_LOCKED", ErrorKind::Unavailable, false),
    (ErrorCode::StoreFailed, "STORE_FAILED", ErrorKind::Unavailable, false),
    (ErrorCode::ShuttingDown, "SHUTTING_DOWN", ErrorKind::Unavailable, true),
    (ErrorCode::RestoreIncomplete, "RESTORE_INCOMPLETE", ErrorKind::Invalid, false),
    (ErrorCode::FolderNotEmpty, "FOLDER_NOT_EMPTY", ErrorKind::Invalid, false),
    (ErrorCode::BackupCorrupt, "BACKUP_CORRUPT", ErrorKind::Corruption, false),
    (ErrorCode::BackupNotFound, "BACKUP_NOT_FOUND", ErrorKind::NotFound, false),
    (ErrorCode::BackupKeyMismatch, "BACKUP_KEY_MISMATCH", ErrorKind::Invalid, false),
    (ErrorCode::BackupTargetFailed, "BACKUP_TARGET_FAILED", ErrorKind::Unavailable, false),
    (ErrorCode::ConfigInvalid, "CONFIG_INVALID", ErrorKind::Invalid, false),
    (ErrorCode::UnsafeBind, "UNSAFE_BIND", ErrorKind::Denied, false),
    (ErrorCode::ConnectionFailed, "CONNECTION_FAILED", ErrorKind::Unavailable, true),
    (ErrorCode::ProtocolError, "PROTOCOL_ERROR", ErrorKind::Unavailable, false),
    (ErrorCode::Internal, "INTERNAL", ErrorKind::Internal, false),
];
