"""TLS and logins."""

import os
import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from cluster import PATIENCE_SECONDS, ROOT, Cluster, command

import quiremq
from quiremq import QuireError, Tls

PASSWORD = "correct: horsé battery"


class Secured(NamedTuple):
    address: str
    tls: Tls
    admin: Tls
    administer: Callable[[str], str]
    """Evaluates an expression with the administrator's `security` of the TypeScript client."""


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    folder = tmp_path_factory.mktemp("secured")
    certs = ["--folder", str(folder / "certs")]
    command("certs", "init", *certs)
    command("certs", "issue", "--broker", "1", "--host", "127.0.0.1", *certs)
    command("certs", "issue", "--user", "admin", *certs)
    command("certs", "issue", "--user", "former", *certs)

    ca, user, own = folder / "certs/authority/ca.crt", folder / "certs/user-admin", folder / "certs/broker-1"
    admin = Tls(ca_file=ca, cert_file=user / "user.crt", key_file=user / "user.key")
    flags = [f"--tls-cert-file={own / 'broker.crt'}", f"--tls-key-file={own / 'broker.key'}", f"--tls-ca-file={ca}"]
    flags += [f"--tls-client-ca-file={ca}", "--auth-mode=required", "--auth-administrators=admin"]

    def administer(expression: str) -> str:
        files = f"caFile: '{ca}', certFile: '{admin.cert_file}', keyFile: '{admin.key_file}'"
        program = f"""const quire = await (await import("quiremq")).connect("{address}", {{ tls: {{ {files} }} }});
            const {{ security }} = quire; console.log({expression}); await quire.close();"""
        return subprocess.check_output(["node", "--input-type=module", "-e", program], cwd=ROOT, text=True).strip()

    with Cluster(folder, 1, flags) as cluster:
        address = cluster.addresses[0]
        with quiremq.connect(address, tls=admin, timeout=PATIENCE_SECONDS) as quire:
            quire.topic("orders").create()
        rules = "['read', 'write'].map((operation) => ({ principal: 'user:a:b', operation, resource: 'topic', name: 'orders' }))"  # noqa: E501
        created = f"await security.createUser('a:b', {{ password: '{PASSWORD}' }})"
        administer(f"{created}, await security.changeRules({{ add: {rules} }})")
        yield Secured(address, Tls(ca_file=ca), admin, administer)


def test_a_password_logs_in_with_the_rules_of_its_user(secured: Secured) -> None:
    with quiremq.connect(secured.address, tls=secured.tls, user="a:b", password=PASSWORD) as quire:
        quire.topic("orders").send("by password")
        assert "by password" in [record.value for record in quire.topic("orders").read(follow=False)]
        with pytest.raises(QuireError, match="PERMISSION_DENIED"):
            quire.topic("orders").work("g", print)


def test_if_not_exists_needs_no_permission_to_create_a_topic_that_exists(secured: Secured) -> None:
    with quiremq.connect(secured.address, tls=secured.tls, user="a:b", password=PASSWORD) as quire:
        quire.topic("orders").create(if_not_exists=True)
        for name, if_not_exists in ("orders", False), ("missing", True):
            with pytest.raises(QuireError, match="PERMISSION_DENIED"):
                quire.topic(name).create(if_not_exists=if_not_exists)


def test_a_stream_continues_with_a_new_token_when_the_old_one_is_revoked(secured: Secured) -> None:
    create = "(await security.createToken({ user: 'a:b' }))"
    old, old_id, new = secured.administer(f"...[{create}].flatMap((t) => [t.secret, t.id]), {create}.secret").split()
    tokens = [old, new]
    with quiremq.connect(secured.address, tls=secured.tls, token=lambda: tokens.pop(0)) as quire:
        orders = quire.topic("orders")
        reader = orders.read(start={0: orders.send("before").offset})
        assert next(reader).value == "before"
        secured.administer(f"await security.deleteToken('{old_id}', {{ user: 'a:b' }})")
        orders.send("after")
        assert (next(reader).value, tokens) == ("after", [])


def test_a_stream_continues_with_a_new_certificate_when_the_old_one_is_revoked(
    secured: Secured, tmp_path: Path
) -> None:
    certs = Path(str(secured.admin.cert_file)).parents[1]
    rule = "{ principal: 'user:*', operation: 'read', resource: 'topic', name: 'orders' }"
    secured.administer(f"await security.createUser('former', {{}}), await security.changeRules({{ add: [{rule}] }})")
    shutil.copytree(certs / "user-former", tmp_path, dirs_exist_ok=True)
    tls = Tls(ca_file=secured.tls.ca_file, cert_file=tmp_path / "user.crt", key_file=tmp_path / "user.key")
    with (
        quiremq.connect(secured.address, tls=secured.admin) as admin,
        quiremq.connect(secured.address, tls=tls) as quire,
    ):
        reader = quire.topic("orders").read(start={0: admin.topic("orders").send("before").offset})
        assert next(reader).value == "before"
        shutil.copytree(certs / "user-admin", tmp_path, dirs_exist_ok=True)
        secured.administer("await security.deleteUser('former')")
        quire.topic("orders").send("after")
        assert next(reader).value == "after"


def test_each_wrong_login_has_its_reason(secured: Secured, broker: str) -> None:
    attempts: list[tuple[str, str, dict[str, Any]]] = [
        ("CREDENTIALS_REQUIRED", secured.address, {"tls": secured.tls}),
        ("CREDENTIALS_REFUSED", secured.address, {"tls": secured.tls, "user": "a:b", "password": "wrong"}),
        ("CREDENTIALS_REFUSED", secured.address, {"tls": secured.tls, "token": lambda: "quire_wrong"}),
        ("ENCRYPTION_REQUIRED", broker, {"token": "quire_secret"}),
        ("ENCRYPTION_REQUIRED", secured.address, {}),
        ("TLS_FAILED", secured.address, {"tls": True}),
        ("TLS_FAILED", secured.address, {"tls": Tls(ca_file=secured.tls.ca_file, server_name="other.example")}),
        ("TLS_FAILED", broker, {"tls": secured.tls}),
        ("INVALID_SETTING", secured.address, {"tls": Tls(ca_file="missing.crt")}),
        ("INVALID_SETTING", secured.address, {"tls": Tls(ca_file="")}),
        ("INVALID_SETTING", secured.address, {"tls": Tls(ca_file=os.devnull)}),
        ("INVALID_SETTING", secured.address, {"tls": secured.admin, "token": lambda: None}),
    ]
    for reason, address, options in attempts:
        with pytest.raises(QuireError, match=reason):
            quiremq.connect(address, timeout=10, **options)
