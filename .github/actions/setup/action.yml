name: Set up
description: Installs the pinned toolchain, and what the scripts in `.ci` cannot install themselves.

runs:
  using: composite
  steps:
    # `.ci/lib/tools.sh` installs Consul, kube-apiserver and MongoDB with it.
    - uses: mamba-org/setup-micromamba@v2
    - name: Allow user namespaces, which the tests of networks and disks use
      run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
    - run: .ci/run toolchain
      shell: bash
