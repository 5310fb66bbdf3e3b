skip 1 'It needs Rails; conformance/sql/programs runs it.'
