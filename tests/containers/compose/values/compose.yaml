# Values that have a meaning to YAML, Compose, fleet, Quadlet or systemd.
version: "3.8"

x-base: &base
  image: busybox:${TAG:-1.36}
  environment: &variables
    INHERITED: "yes"
    REPLACED: old

services:
  words:
    <<: *base
    command: ["--save", "", ";", "a b", "it's", 'say "x"', "100%", "%n", "$$HOME", "$${HOME}", 'back\slash\', "{{TAG}}", "two\nlines", "grüße", "#", "'"]
    env_file:
      - words.env
      - { path: absent.env, required: false }
    environment:
      <<: *variables
      REPLACED: new
      FORMS: "$SET ${SET} ${UNSET-a} ${EMPTY-b} ${EMPTY:-c} ${SET:+d} ${EMPTY+e} ${EMPTY:+f} ${SET:?g} ${UNSET:-${UNSET:-${SET}}}"
      INJECTED: "x\n[Service]\nExecStartPre=/bin/false"
      SPECIAL: "\t%h $$X \\n \"q\" 'r' {{TAG}} é \\"
      OCTAL: 0022
      REAL: 1.10
      WORD: no
      BOOLEAN: True
      BLANK: ""
      SET:
      UNSET:
    labels:
      org.example.text: 'a "b" 5% $$c'
    healthcheck:
      test: test -n "$$WORD" && echo "100%"
      interval: 1m30s
      timeout: 3s
      retries: 7

  passwords:
    image: example/tool
    entrypoint: /bin/standin 'first word' "a \"b\" 5% $$c" --token=${API_TOKEN}
    command: serve --requirepass ${DB_PASSWORD} --password=literal-hunter2 $$(date -u)
    user: "1000:1000"
    working_dir: /tmp
    read_only: true
    cap_drop: [NET_BIND_SERVICE]
    cap_add: [NET_ADMIN]
    environment:
      - DB_PASSWORD
      - DATABASE_URL=postgres://app:${DB_PASSWORD}@db/app
      - app.jdbc.password=dotted "hunter2" $$%
    healthcheck:
      test: [CMD, /bin/echo, "${API_TOKEN}"]
