"""Keys and JSON Web Tokens, made by the openssl program."""
import base64
import json
import subprocess
import tempfile
import time

from broker import sh

scratch = tempfile.TemporaryDirectory(prefix="moldau-keys-")


def b64(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Key:
    """An RSA key; its public half as JSON."""

    def __init__(self, name):
        self.name, self.file = name, tempfile.mktemp(".key", dir=scratch.name)
        sh("openssl", "genrsa", "-out", self.file, "2048")
        modulus = sh("openssl", "rsa", "-in", self.file, "-noout", "-modulus").split("=")[1]
        self.public = {"kty": "RSA", "kid": name, "use": "sig", "n": b64(bytes.fromhex(modulus.strip())), "e": "AQAB"}

    def token(self, header=(), drop=(), **claims):
        now = int(time.time())
        body = dict({"sub": "alice", "iat": now - 5, "exp": now + 3600, "aud": "kafka", "iss": "https://id"}, **claims)
        said = "%s.%s" % tuple(b64(json.dumps(x).encode()) for x in (dict({"alg": "RS256", "kid": self.name}, **dict(header)),
                                                                     {k: v for k, v in body.items() if k not in drop}))
        signed = subprocess.run(["openssl", "dgst", "-sha256", "-sign", self.file], input=said.encode(), capture_output=True, check=True)
        return said + "." + b64(signed.stdout)
