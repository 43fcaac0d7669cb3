# The commands of the long suites. `npm run suite` loads this file, and scripts/suite/suites.ts describes the suites.
# The function SUITE_PART installs what a part needs, and runs it with the user's options. The function SUITE serves
# a suite without parts, or all parts that are options of one program.
set -euo pipefail
source .ci/install.sh

# Takes the suite, the part or an empty string, and the options.
run_suite() {
  local suite=$1 part=$2
  shift 2
  if declare -F "${suite}_$part" > /dev/null; then
    "${suite}_$part" "$@"
  elif declare -F "$suite" > /dev/null; then
    "$suite" ${part:+"--part=$part"} "$@"
  else
    echo "each part of $suite has its own options; use npm run suite $suite PART -- $*" >&2
    return 2
  fi
}

refuse_options() { [ $# = 0 ] || { echo "$suite${part:+ $part} has no options, but got $*" >&2 && return 2; }; }

simulation_mixed() { node scripts/sim/main.ts --mixed --seeds 1..300 --coverage "$@"; }

simulation_random() { node scripts/sim/main.ts --mixed --seeds random:20 "$@"; }

# The seeds that once found a fault, and tiered storage under each workload. The mixed runs cover single features.
simulation_chosen() {
  refuse_options "$@"
  # Every line runs, so that one pass shows all failing seeds.
  local status=0
  simulate() { node scripts/sim/main.ts "$@" || status=1; }
  simulate --seeds found --minutes 0.5
  simulate --tiers --seeds 1..5,10 --minutes 0.3
  simulate --tiers --queues --seeds 3..4 --minutes 0.3
  simulate --tiers --transactions --seeds 1..2 --minutes 0.15
  simulate --tiers --operations --compaction --seeds 1,4 --minutes 0.3
  simulate --tiers --amqp --seeds 112 --minutes 0.3
  simulate --tiers --mqtt --seeds 112 --minutes 0.3
  simulate --tiers --rocketmq --seeds 103,104 --minutes 0.3
  simulate --tiers --jobs --seeds 202 --minutes 0.3
  return "$status"
}

simulation_thorough() { node scripts/test/main.ts --thorough "$@"; }

mutants() { node --disable-warning=ExperimentalWarning scripts/sim/mutants.ts "$@"; }

model() { node scripts/model.mjs "$@"; }

faults_brokers() { node test/faults/run-faults.ts "${@:---patience=5}"; }

faults_tiers() {
  install_minio
  install_seaweedfs
  node test/tiers/run-tiers.ts "$@"
}

soak() { node test/soak/run-soak.ts "${@:---minutes=60}"; }

clients_kafka() {
  install_debian kcat
  node test/kafka-clients/run-clients.ts --install "$@"
}

clients_amqp() { node test/amqp-clients/run-clients.ts --install "$@"; }

clients_mqtt() { node test/mqtt-clients/run-clients.ts --install "$@"; }

clients_rocketmq() { node test/rocketmq-clients/run-clients.ts --install "$@"; }

clients_python() {
  install_python
  TEST_LEDGER_ROUNDS=10 bash python/check.sh "$@"
}

clients_languages() {
  refuse_options "$@"
  node --test-reporter=spec test/languages/follow-manual.ts
}

packages_installed() {
  refuse_options "$@"
  install_postgresql
  node scripts/runners.mjs
  node scripts/peers.mjs
}

packages_publishing() {
  refuse_options "$@"
  install_python
  npm run release
  npm run publish-release -- --dry-run --registry registry.example/team --downloads www.example:/srv/quire
}

packages_last-release() {
  install_debian chromium curl jq ruby
  command -v php > /dev/null || apt_install php-cli
  install_postgresql
  node scripts/releases.mjs "$@"
}

packages_deploy() {
  install_debian prometheus buildah mmdebstrap
  install_deploy_tools
  node test/deploy/artefacts/run-deploy.ts "${@:---buildah}"
}

packages_manual() {
  install_debian kcat curl jq prometheus
  command -v mosquitto_pub > /dev/null || apt_install mosquitto-clients
  install_minio
  node test/manual/commands/follow-guides.ts "$@"
}

bench() {
  refuse_options "$@"
  install_minio
  npm test -- bench-restarts bench-command bench-profile
  npm run bench -- --smoke
  npm run limits -- --smoke
}
