"""Reads `cargo metadata`, and prints the arguments that select the tests which a plain `cargo test` leaves out."""

import json
import sys

metadata = json.load(sys.stdin)
print("--lib")
for package in metadata["packages"]:
    if package["id"] in metadata["workspace_default_members"]:
        default_features = set(package["features"].get("default", []))
        for target in package["targets"]:
            if target["test"] and set(target.get("required-features", [])) - default_features:
                print(f"--{target['kind'][0]}", target["name"])
