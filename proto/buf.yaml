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
  # 0.1.0 had no `go_package`, without which protoc-gen-go generates nothing. Programs that set one on the command line keep theirs.
  except:
    - FILE_SAME_GO_PACKAGE
  # In 0.1.0 these files lacked the options of Google's own, so that the generated code clashed with Google's packages.
  ignore_only:
    FILE_SAME_JAVA_MULTIPLE_FILES:
      - google
    FILE_SAME_JAVA_OUTER_CLASSNAME:
      - google
    FILE_SAME_JAVA_PACKAGE:
      - google
    FILE_SAME_OBJC_CLASS_PREFIX:
      - google
