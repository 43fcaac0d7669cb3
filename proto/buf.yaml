version: v2
lint:
  use:
    - STANDARD
    - COMMENTS
  ignore:
    - google
breaking:
  use:
    - FILE
  # Release 0.6.0 has removed GetCompatibility and SetCompatibility with their messages, and `waives_rules`.
  ignore_only:
    RPC_NO_DELETE:
      - quire/v1/operations.proto
    MESSAGE_NO_DELETE:
      - quire/v1/operations.proto
    FIELD_NO_DELETE:
      - quire/v1/security.proto
