---
# A restored venue cannot continue an archive that has later records. The files stay in the folder,
# which may be large or a mount point. Hosts that share it take turns, and only the first finds any.
- name: Set the order archive aside in its folder
  ansible.builtin.command:
    argv:
      - runuser
      - --user=gavel
      - --
      - sh
      - -ec
      - |
        [ -d "$0" ] || exit 0
        cd "$0"
        set -- $(ls | grep -xE '[0-9]{9}|pruned')
        [ $# -gt 0 ] || exit 0
        aside=set-aside-$(date -u +%Y%m%dT%H%M%SZ)
        mkdir "$aside"
        mv -t "$aside" "$@"
        echo "$PWD/$aside"
      - "{{ gavel_node_settings.archive.dir if gavel_node_has_archive_dir else '/var/lib/gavel-archive' }}"
  register: gavel_node_archive_aside
  changed_when: gavel_node_archive_aside.stdout != ''
  throttle: 1
