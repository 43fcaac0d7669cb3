import assert from "node:assert/strict";
import { test } from "node:test";
import { type AccessRule, allows } from "../../../../../src/base/access/access.ts";
import { creationsOf, deletionOf } from "../../../../../src/protocols/kafka/listener/admin/access/acl-changes.ts";
import { type AclFilter, matches } from "../../../../../src/protocols/kafka/listener/admin/access/acl-filter.ts";
import { type Acl, aclsOf } from "../../../../../src/protocols/kafka/model/acl.ts";
import { rulesOfAcls } from "../../../../../src/protocols/kafka/tools/mirror/kafka-acls.ts";

const [ALTER, ALTER_CONFIGS] = [7, 11];
const [MATCH, LITERAL, PREFIXED, DENY] = [2, 3, 4, 2];
const CLUSTER = { resourceType: 4, resourceName: "kafka-cluster" };

const read: AccessRule = { principal: "user:ann", deny: false, operation: "read", resource: "topic", name: "Orders" };
const acl = (fields: Partial<Acl> = {}): Acl => ({
  ...{
    resourceType: 2,
    resourceName: "Orders",
    patternType: LITERAL,
    principal: "User:ann",
    host: "*",
    operation: 3,
    permissionType: 3,
  },
  ...fields,
});
const filter = (fields: Partial<AclFilter>): AclFilter => ({
  ...{
    resourceTypeFilter: 1,
    resourceNameFilter: null,
    patternTypeFilter: 1,
    principalFilter: null,
    hostFilter: null,
    operation: 1,
    permissionType: 1,
  },
  ...fields,
});
const create = (acls: Partial<Acl>[], present: AccessRule[] = []) =>
  creationsOf(acls.map(acl), (principal) => present.filter((rule) => rule.principal === principal), {});

test("the ACLs of a rule create that rule", () => {
  const rules: AccessRule[] = [
    read,
    { ...read, name: "*", deny: true, principal: "user:*" },
    { ...read, operation: "alter", name: "shop.*" },
    { ...read, resource: "group", name: "My group/*", principal: "role:oidc:Ops" },
    { ...read, resource: "producer", operation: "write" },
    { ...read, resource: "cluster", name: "", operation: "all" },
  ];
  for (const rule of rules) for (const created of create(aclsOf(rule))) assert.deepEqual(created, rule);
  assert.deepEqual(aclsOf({ ...read, name: "shop.*" }), [acl({ resourceName: "shop.", patternType: PREFIXED })]);
});

test("an ACL is refused if its rule would allow more, or would have no effect", () => {
  const cases: [Partial<Acl>, RegExp][] = [
    [{ resourceName: "shop*" }, /resource name/],
    [{ resourceName: "", patternType: PREFIXED }, /resource name/],
    [{ resourceName: "*", patternType: PREFIXED }, /resource name/],
    [{ patternType: MATCH }, /pattern type/],
    [{ principal: "User:CN=ann,CN=bob" }, /one common name/],
    [{ principal: "User:CN=*" }, /one common name/],
    [{ principal: "User:ANONYMOUS" }, /require a login/],
    [{ host: "shop.example" }, /use an IP address/],
    [{ host: "192.0.2.0/33" }, /use an IP address/],
    [{ principal: "Group:ann" }, /principal/],
    [{ operation: 1 }, /no meaning/],
    [{ permissionType: 1 }, /ALLOW or DENY/],
    [{ resourceType: 6 }, /resource type/],
  ];
  for (const [fields, text] of cases) assert.match(String(create([fields])[0]), text, JSON.stringify(fields));
});

test("the filter MATCH finds the ACLs that apply to a name, and the others compare names", () => {
  const acls = ["Orders", "Ord*", "*", "Other", "Orders2*"].flatMap((name) => aclsOf({ ...read, name }));
  const found = (fields: Partial<AclFilter>) =>
    acls.filter((each) => matches(filter(fields), each)).map(({ resourceName }) => resourceName);
  assert.deepEqual(found({ resourceNameFilter: "Orders", patternTypeFilter: MATCH }), ["Orders", "Ord", "*"]);
  assert.deepEqual(found({ resourceNameFilter: "Orders" }), ["Orders"]);
  assert.deepEqual(found({ patternTypeFilter: PREFIXED }), ["Ord", "Orders2"]);
  assert.deepEqual(
    [found({ principalFilter: "User:bob" }), found({ hostFilter: "192.0.2.1" }), found({ resourceTypeFilter: 3 })],
    [[], [], []],
  );
});

test("each ACL of Kafka reads back as it was created, and alone", () => {
  const operations = {
    2: [2, 3, 4, 5, 6, 7, 8, 10, 11],
    3: [2, 3, 6, 8, 10, 11],
    4: [2, 5, 7, 8, 9, 10, 11, 12],
    5: [2, 4, 8, 15],
  };
  for (const [type, codes] of Object.entries(operations))
    for (const operation of codes)
      for (const principal of [
        "User:ann",
        "User:*",
        "User:CN=ann,OU=Shop\\, Inc.",
        "User:1.2.840.113549.1.9.1=#1603614062,CN=ann",
      ])
        for (const host of ["*", "192.0.2.1", "0:0:0:0:0:0:0:1", "192.0.2.0/24"]) {
          const asked = acl({ resourceType: Number(type), ...(type === "4" && CLUSTER), operation, principal, host });
          assert.deepEqual(aclsOf(create([asked])[0] as AccessRule), [asked]);
        }
});

test("ALTER and ALTER_CONFIGS together are the rule alter, whose halves can be deleted one by one", () => {
  const whole: AccessRule = { ...read, operation: "alter" };
  const both = [{ operation: ALTER }, { operation: ALTER_CONFIGS }];
  assert.deepEqual(create(both), [whole, whole]);
  assert.deepEqual(create([{ operation: ALTER }], [whole]), [whole]);
  const half: AccessRule = { ...read, operation: "alter-configs" };
  assert.deepEqual(create(both, [half]), [{ ...read, operation: "add-partitions" }, half]);
  for (const deny of [false, true]) {
    const deletion = deletionOf([filter({ operation: ALTER })], { ...whole, deny });
    assert.deepEqual([deletion?.acls.length, deletion?.rest], [1, { ...half, deny }]);
  }
});

test("a mirror leaves out the grants of a principal with a denial that has no rule, and says so", () => {
  const unusable = acl({ permissionType: DENY, host: "shop.example" });
  const ofBob = acl({ principal: "User:bob" });
  const { rules, leftOut } = rulesOfAcls([acl(), unusable, ofBob, acl({ permissionType: DENY, resourceName: "Pay" })]);
  assert.deepEqual(rules, [
    { ...read, principal: "user:bob" },
    { ...read, deny: true, name: "Pay" },
  ]);
  assert.match(
    leftOut.join("\n"),
    /^an ACL of User:ann: the host is "shop.example".*\nthe grants that apply to User:ann/,
  );
  assert.deepEqual(rulesOfAcls([ofBob, { ...unusable, principal: "User:*" }]).rules, []);
});

test("a mirror joins ALTER and ALTER_CONFIGS on a topic, and leaves a lone one", () => {
  const { rules } = rulesOfAcls([
    acl({ operation: 11 }),
    acl({ operation: 7 }),
    acl({ operation: 7, resourceName: "Pay" }),
  ]);
  assert.deepEqual(
    rules.map(({ operation }) => operation),
    ["alter", "add-partitions"],
  );
});

test("CREATE on the cluster does not allow describing it, which would show all users and rules", () => {
  const { rules } = rulesOfAcls([acl({ ...CLUSTER, operation: 5 })]);
  const may = (operation: "create-topics" | "describe") => allows(rules, { operation, resource: "cluster", name: "" });
  assert.deepEqual([may("create-topics"), may("describe")], [true, false]);
});
